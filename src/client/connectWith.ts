import { afterReading } from "./afterReading.ts";
import { checkLogin, logIn, loginKinds, type LoginForm } from "./connectionLogin.ts";
import { ClientSession, welcomeMsMin, type SessionOptions } from "./clientSession.ts";
import { ClientWatches } from "./clientWatches.ts";
import type { ClientWorld, ServerAddress } from "./clientWorld.ts";
import { shownPath } from "./chroot.ts";
import { parseConnectStringOrSrv } from "./connectString.ts";
import { onAbort } from "./onAbort.ts";
import { reportOutages } from "./outageReports.ts";
import { errorText } from "../core/thrown.ts";
import { flag, signal, type OptionKinds } from "../core/optionKinds.ts";
import { ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError } from "./zooKeeperErrors.ts";

/** Session options. All are optional. */
export interface SessionForm extends LoginForm {
  /**
   * The servers expire the session if they receive nothing from the client for this long. They may negotiate
   * a different timeout.
   */
  readonly sessionTimeoutMs?: number;
  /**
   * Allows connecting to a read-only server that is partitioned from the quorum, until a read-write server is
   * available.
   */
  readonly readOnly?: boolean;
  /** Gives up connecting after trying each server once, instead of after the session timeout. */
  readonly oneRound?: boolean;
  /** Aborts the connection attempt with the signal's reason. Has no effect once the session is connected. */
  readonly signal?: AbortSignal;
}

/** Validation rules for the session options, used by `checkOptions`. */
export const sessionKinds: OptionKinds<SessionForm> = {
  sessionTimeoutMs: {
    takes: (ms) => typeof ms === "number" && Number.isInteger(ms) && ms >= 1 && ms < 2 ** 31,
    write: "whole milliseconds, such as 10000",
  },
  ...loginKinds,
  readOnly: flag,
  oneRound: flag,
  signal,
};

const sessionTimeoutMsDefault = 10_000;

/**
 * Opens a session. The options must already have been validated by `checkOptions`. Rejects with a
 * `ConnectionLossError` if no server accepts the session within the session timeout.
 */
export async function connectWith(
  world: ClientWorld,
  connectString: string,
  form: SessionForm,
): Promise<ZooKeeper> {
  const { sessionTimeoutMs = sessionTimeoutMsDefault, readOnly = false, oneRound = false } = form;
  checkLogin(form);
  if ((form.kerberos ?? false) !== false && world.logInByKerberos === undefined)
    throw new TypeError("a web page cannot log in by Kerberos; write sasl or auth");
  const { servers: listed, srvName, chroot } = parseConnectStringOrSrv(connectString);
  form.signal?.throwIfAborted();
  const findServers =
    srvName === undefined ? undefined : () => lookUpServers(world, srvName, sessionTimeoutMs);
  const servers = findServers === undefined ? listed : await findServers();
  form.signal?.throwIfAborted();
  const identities = [...(form.auth ?? [])];
  const options: SessionOptions = { servers, findServers, sessionTimeoutMs, readOnly, oneRound };
  const watches: ClientWatches = new ClientWatches(
    (type, path, record) => session.ask(type, path, record),
    (path) => shownPath(path, chroot),
    world,
  );
  let isFirst = true;
  // An established session waits for the KDC to return. A new session fails fast and reports the cause.
  const onKdcAway = (why: string): void => {
    if (isFirst) session.abandon(noServer(connectString, why));
  };
  const session: ClientSession = new ClientSession(world, options, {
    async logIn(ask, { host }) {
      // Use only half of the timeout, so that there is time left to report the cause of a failure.
      const place = { host, patienceMs: sessionTimeoutMs / 2, onKdcAway };
      await logIn(world, ask, { ...form, auth: identities }, place);
      isFirst = false;
    },
    renewWatches: (...args) => watches.renew(...args),
    onEvent: (event, zxid) => watches.onEvent(event, zxid),
  });
  void session.ended.then(({ reason, error }) => watches.end(reason === "closed" ? null : error));
  await opened(world, session, connectString, sessionTimeoutMs, form.signal);
  reportOutages(session);
  return new ZooKeeper({ session, watches, chroot, identities });
}

async function lookUpServers(world: ClientWorld, name: string, timeoutMs: number): Promise<ServerAddress[]> {
  if (world.resolveSrv === undefined)
    throw new TypeError("a web page cannot look up dns-srv://; list the servers as ws://host:port/zk");
  try {
    return await world.resolveSrv(name, timeoutMs);
  } catch (error) {
    throw noServer(`dns-srv://${name}`, `the DNS SRV lookup failed (${errorText(error)})`);
  }
}

function noServer(connectString: string, why: string): ConnectionLossError {
  return new ConnectionLossError("", `no server of ${connectString} lets the client in: ${why}`);
}

/** Resolves when a server accepts the session. Abandons the session if that takes too long. */
async function opened(
  world: ClientWorld,
  session: ClientSession,
  connectString: string,
  sessionTimeoutMs: number,
  given: AbortSignal | undefined,
): Promise<void> {
  const giveUp = (why: string, cause?: Error): void =>
    session.abandon(Object.assign(noServer(connectString, why), cause && { cause }));
  const fail = (cause?: Error): void => giveUp(session.lastReasons, cause);
  const cancel = afterReading(world, Math.max(welcomeMsMin, sessionTimeoutMs), fail);
  void session.hopeless.then(fail);
  const abort = (): void => giveUp("the caller has given up");
  const cancelAbort = onAbort(given, abort);
  try {
    const end = await Promise.race([session.opened, session.ended]);
    given?.throwIfAborted();
    if (end !== undefined) throw end.error;
  } finally {
    cancel();
    cancelAbort();
  }
}
