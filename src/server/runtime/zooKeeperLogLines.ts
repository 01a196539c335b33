import type { ServerMode } from "../../core/metrics/serverView.ts";
import type { AdminConfig, ServerConfig } from "../config/serverConfig.ts";
import type { ServerContext } from "./context.ts";
import type { ServerAddress } from "./serverAddress.ts";

/*
 * Apache ZooKeeper log lines that test containers and startup scripts wait for, with the exact original
 * wording. Each line is logged only after the state it announces has been reached.
 */

/**
 * Returns whether to emit ZooKeeper's log lines. They would be noise unless the server runs as a drop-in
 * replacement.
 */
function shouldEmitZooKeeperLines({ source, log }: ServerConfig): boolean {
  return source.file !== null || log.format === "apache";
}

/** Logs that startup is complete. An ensemble member may not have a quorum yet. */
export function logStarted({ config, log }: ServerContext, boundAddress: ServerAddress): void {
  if (!shouldEmitZooKeeperLines(config)) return;
  const { clientAddress, secureClientAddress } = config.network;
  const isFromServerLine = config.source.effective.get("clientPort")?.serverKey !== undefined;
  for (const [address, port] of [
    [clientAddress, boundAddress.port],
    [secureClientAddress, boundAddress.securePort],
  ] as const) {
    if (address === null || port === -1) continue;
    // Java prints `name/address`. The name is empty for an IP literal, except for the default address.
    const { host } = address;
    const isIpLiteral = host === null ? isFromServerLine : /^[\d.]+$|:/.test(host);
    const ip = host === null ? "0.0.0.0" : isIpLiteral ? host : boundAddress.host;
    const name = isIpLiteral ? "" : (host ?? ip);
    log.info(`binding to port ${name}/${ip.includes(":") ? `[${ip}]` : ip}:${port}`);
  }
  if (config.ensemble === null)
    log.info(`PrepRequestProcessor (sid:0) started, reconfigEnabled=${config.misc.reconfigEnabled}`);
  log.info(`ZooKeeper audit is ${config.audit.enabled ? "enabled" : "disabled"}.`);
}

export function logAdminServerStarted(
  { config, log }: ServerContext,
  admin: AdminConfig,
  port: number,
): void {
  if (!shouldEmitZooKeeperLines(config)) return;
  const host = admin.address.host ?? "0.0.0.0";
  log.info(`Started AdminServer on address ${host}, port ${port} and command URL ${admin.commandUrl || "/"}`);
}

const peerStateByMode: Partial<Record<ServerMode, string>> = {
  leader: "leading",
  follower: "following",
  observer: "observing",
};

/** Logs that a member of an ensemble has joined a quorum. */
export function logRoleEstablished(
  { config, log, stateMachines: { peer } }: ServerContext,
  mode: ServerMode,
): void {
  const state = peerStateByMode[mode];
  if (!shouldEmitZooKeeperLines(config) || peer === null || state === undefined) return;
  if (mode !== "observer")
    log.info(
      `${state.toUpperCase()} - LEADER ELECTION TOOK - ${Math.round(peer.electionMetrics.lastElectionMs)} MS`,
    );
  log.info(`Peer state changed: ${state} - broadcast`);
}
