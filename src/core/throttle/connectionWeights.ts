/** connection_throttle_{global,local,renew}_session_weight: token cost of each type of connect request. */
export interface ConnectionWeights {
  readonly global: number;
  readonly local: number;
  readonly renew: number;
}

/** ZooKeeper's defaults. */
export const connectionWeightDefaults: ConnectionWeights = { global: 3, local: 1, renew: 2 };

/**
 * Returns the token cost of a connect request: 1 if `weights` is null, otherwise the weight for its type. A
 * renewal is a request that specifies an existing session. A new session is local if local sessions are
 * enabled (ZooKeeperServer.processConnectRequest).
 */
export function connectTokens(
  weights: ConnectionWeights | null,
  isRenewal: boolean,
  localSessionsEnabled: boolean,
): number {
  if (weights === null) return 1;
  if (isRenewal) return weights.renew;
  return localSessionsEnabled ? weights.local : weights.global;
}
