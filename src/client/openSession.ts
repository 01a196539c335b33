import { getErrorMessage } from "../util/errorInspection.ts";
import { booleanRule, signalRule, type OptionRules } from "../util/optionValidation.ts";
import { onAbort } from "./abort.ts";
import { toClientPath } from "./chroot.ts";
import { parseConnectStringOrSrv } from "./connectString.ts";
import { setIoTimeout, type ClientPlatform, type ServerAddress } from "./platform.ts";
import { authenticate, authRules, checkAuthOptions, type AuthOptions } from "./session/authentication.ts";
import {
  ClientSession,
  minHandshakeTimeoutMs,
  type SessionListener,
  type SessionOptions,
} from "./session/clientSession.ts";
import { createConnectError } from "./session/connectErrors.ts";
import { reportOutages } from "./session/stateEvents.ts";
import { WatchManager } from "./session/watchManager.ts";
import { ZooKeeper } from "./zooKeeper.ts";

/** Connection options shared by the Node and browser clients. */
export interface BaseConnectOptions extends AuthOptions {
  /**
   * Session timeout, 10000 by default. The session expires if the servers receive nothing from the client for
   * this long. The servers may negotiate a different value.
   */
  readonly sessionTimeoutMs?: number;
  /**
   * Allows connecting to a read-only server that is partitioned from the quorum, until a read-write server
   * has accepted the session. The servers need `readonlymode.enabled=true` and `localSessionsEnabled=true`.
   */
  readonly readOnly?: boolean;
  /** Gives up connecting after trying each server once, instead of after the session timeout. */
  readonly oneRound?: boolean;
  /** Aborts the connection attempt with the signal's reason. Has no effect once the session is connected. */
  readonly signal?: AbortSignal;
}

/** Validation rules for the session options, used by `checkOptions`. */
export const baseConnectRules: OptionRules<BaseConnectOptions> = {
  sessionTimeoutMs: {
    isValid: (ms) => typeof ms === "number" && Number.isInteger(ms) && ms >= 1 && ms < 2 ** 31,
    write: "a positive integer, such as 10000",
  },
  ...authRules,
  readOnly: booleanRule,
  oneRound: booleanRule,
  signal: signalRule,
};

const defaultSessionTimeoutMs = 10_000;

/**
 * Opens a session. The options must already have been validated by `checkOptions`. Rejects with a
 * `ConnectionLossError` if no server accepts the session within the session timeout.
 */
export async function openSession(
  platform: ClientPlatform,
  connectString: string,
  connectOptions: BaseConnectOptions,
  createListener?: (chroot: string) => SessionListener,
): Promise<ZooKeeper> {
  const { sessionTimeoutMs = defaultSessionTimeoutMs, readOnly = false, oneRound = false } = connectOptions;
  checkAuthOptions(connectOptions);
  if ((connectOptions.kerberos ?? false) !== false && platform.kerberosLogin === undefined)
    throw new TypeError("browsers do not support Kerberos; use sasl or auth");
  const { servers: staticServers, srvName, chroot } = parseConnectStringOrSrv(connectString);
  connectOptions.signal?.throwIfAborted();
  const findServers =
    srvName === undefined ? undefined : () => lookUpServers(platform, srvName, sessionTimeoutMs);
  const servers = findServers === undefined ? staticServers : await findServers();
  connectOptions.signal?.throwIfAborted();
  const identities = [...(connectOptions.auth ?? [])];
  const listener = createListener?.(chroot);
  const sessionOptions: SessionOptions = {
    servers,
    findServers,
    sessionTimeoutMs,
    readOnly,
    oneRound,
    listener,
  };
  const watches: WatchManager = new WatchManager(
    (type, path, record) => session.request(type, path, record),
    (path) => toClientPath(path, chroot),
    platform,
  );
  let isFirstConnection = true;
  // If the KDC is down during the first connection attempt, fail immediately. Later reconnects keep retrying
  // until the KDC is back.
  const onKdcDown = (reason: string): void => {
    if (isFirstConnection)
      session.abandon(createConnectError({ connectString, reasons: [new Error(reason)] }));
  };
  const session: ClientSession = new ClientSession(platform, sessionOptions, {
    async authenticate(sendRequest, { host }) {
      // Give the KDC only half of the session timeout, which leaves time to report why authentication failed.
      const context = { host, timeoutMs: sessionTimeoutMs / 2, onKdcDown };
      await authenticate(platform, sendRequest, { ...connectOptions, auth: identities }, context);
      isFirstConnection = false;
    },
    renewWatches: (...args) => watches.renew(...args),
    onEvent: (event, zxid) => watches.onEvent(event, zxid),
  });
  void session.ended.then(({ reason, error }) => watches.end(reason === "closed" ? null : error));
  await waitForSession(platform, session, connectString, sessionTimeoutMs, connectOptions.signal);
  reportOutages(session);
  return new ZooKeeper({ session, watches, chroot, identities });
}

async function lookUpServers(
  platform: ClientPlatform,
  name: string,
  timeoutMs: number,
): Promise<ServerAddress[]> {
  if (platform.resolveSrv === undefined)
    throw new TypeError("browsers do not support dns-srv://; list the servers as ws://host:port/zk");
  try {
    return await platform.resolveSrv(name, timeoutMs);
  } catch (error) {
    const reason = new Error(`DNS SRV lookup failed (${getErrorMessage(error)})`, { cause: error });
    throw createConnectError({ connectString: `dns-srv://${name}`, reasons: [reason] });
  }
}

/** Resolves when a server accepts the session. Abandons the session and rejects on timeout. */
async function waitForSession(
  platform: ClientPlatform,
  session: ClientSession,
  connectString: string,
  sessionTimeoutMs: number,
  abortSignal: AbortSignal | undefined,
): Promise<void> {
  const abandon = (reasons: readonly Error[], cause?: Error): void =>
    session.abandon(Object.assign(createConnectError({ connectString, reasons }), cause && { cause }));
  const fail = (cause?: Error): void => abandon(session.recentErrors, cause);
  const cancelTimeout = setIoTimeout(platform, Math.max(minHandshakeTimeoutMs, sessionTimeoutMs), fail);
  void session.fatalError.then(fail);
  const abort = (): void => abandon([new Error("aborted by the caller")]);
  const cancelAbort = onAbort(abortSignal, abort);
  try {
    const sessionEnd = await Promise.race([session.opened, session.ended]);
    abortSignal?.throwIfAborted();
    if (sessionEnd !== undefined) throw sessionEnd.error;
  } finally {
    cancelTimeout();
    cancelAbort();
  }
}
