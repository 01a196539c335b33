import type { ACL } from "../../../protocol/records/client.ts";
import type { SessionMoment } from "../../core/stats/feedForm.ts";
import type { SessionTap } from "../../core/server/telemetry/taps.ts";
import type { ClientConnection } from "../../core/server/clients/clientConnection.ts";
import type { Clock } from "../../core/clock.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { wallMs } from "../../node/realTime.ts";
import { PathAclReader, type PathAcls } from "./pathAcls.ts";

/** Maximum number of session timelines, and of entries per timeline. The oldest are evicted first. */
const sessionsMax = 2000;
const momentsMax = 100;

/** A timeline entry and the ACLs that determine who may see its path. */
export interface BookedMoment {
  readonly moment: SessionMoment;
  /** Null if the path is hidden from everyone. */
  readonly acls: PathAcls | null;
}

/** The timeline and metadata of one session. */
export interface SessionPage {
  readonly moments: BookedMoment[];
  timeoutMs: number;
  address: string | null;
  hasEnded: boolean;
  isSilent: boolean;
}

/** Records session events on this server from the time a console is opened. */
export class SessionBook implements SessionTap {
  readonly #pages = new Map<bigint, SessionPage>();
  #since: number | null = null;
  readonly #core: () => ZooKeeperServer | null;
  readonly #acls: PathAclReader;

  /** @param core Returns the server in its current role. */
  constructor(core: () => ZooKeeperServer | null) {
    this.#core = core;
    this.#acls = new PathAclReader(core);
  }

  /** When recording started, in ms since the Unix epoch. Null while not recording. */
  get since(): number | null {
    return this.#since;
  }

  /** Starts recording when a console opens. */
  begin(): void {
    this.#since ??= wallMs();
  }

  /** Discards all timelines after no console has been open for a while. */
  forget(): void {
    this.#pages.clear();
    this.#since = null;
  }

  get(id: bigint): SessionPage | null {
    return this.#pages.get(id) ?? null;
  }

  connected(connection: ClientConnection): void {
    const { sessionId, establishedMs, stats } = connection;
    const event = stats.lastOp === "SESS" ? "created" : "connected";
    this.#add(sessionId, { at: establishedMs, event }, connection);
  }

  disconnected(connection: ClientConnection, reason: string): void {
    if (connection.session !== null)
      this.#add(connection.sessionId, { at: wallMs(), event: "disconnected", why: reason }, connection);
  }

  expired(sessionId: bigint): void {
    const why = "no heartbeat within the session timeout";
    this.#add(sessionId, { at: wallMs(), event: "expired", why });
  }

  closed(sessionId: bigint): void {
    if (this.#pages.get(sessionId)?.moments.at(-1)?.moment.event !== "expired") {
      const connection = this.#core()?.sessions.get(sessionId)?.connection ?? null;
      this.#add(sessionId, { at: wallMs(), event: "closed" }, connection);
    }
    const page = this.#pages.get(sessionId);
    if (page !== undefined) page.hasEnded = true;
  }

  watchSet(connection: ClientConnection, path: string | null): void {
    if (path !== null) this.#addWatch(connection, "watchSet", path, this.#acls.read(path));
  }

  watchFired(connection: ClientConnection, path: string, acl: readonly ACL[]): void {
    this.#addWatch(connection, "watchFired", path, this.#acls.read(path, acl));
  }

  #addWatch(
    connection: ClientConnection,
    event: "watchSet" | "watchFired",
    path: string,
    acls: PathAcls | null,
  ): void {
    // Do not store a path that is hidden from everyone: it can be as long as a frame.
    const moment = { at: wallMs(), event, ...(acls === null ? {} : { path }) };
    this.#add(connection.sessionId, moment, connection, acls);
  }

  /**
   * Marks sessions that have been inactive for half of their timeout. Clients normally send a packet every
   * third of the timeout.
   */
  look({ sessions, clock }: ZooKeeperServer): void {
    for (const [id, page] of this.#pages) {
      const connection = sessions.get(id)?.connection ?? null;
      if (connection === null) continue;
      const isSilent = clock.monotonicMs - heardMs(connection, clock) > connection.sessionTimeoutMs / 2;
      if (isSilent === page.isSilent) continue;
      page.isSilent = isSilent;
      this.#add(id, { at: wallMs(), event: isSilent ? "silent" : "heard" }, connection);
    }
  }

  #add(
    id: bigint,
    moment: SessionMoment,
    connection: ClientConnection | null = null,
    acls: PathAcls | null = null,
  ): void {
    let page = this.#pages.get(id);
    if (page === undefined) {
      page = { moments: [], timeoutMs: 0, address: null, hasEnded: false, isSilent: false };
      this.#pages.set(id, page);
      const [oldest] = this.#pages.keys();
      if (this.#pages.size > sessionsMax) this.#pages.delete(oldest);
    }
    if (connection !== null) {
      const { remoteAddress, remotePort } = connection.origin;
      page.timeoutMs = connection.sessionTimeoutMs;
      page.address = `${remoteAddress}:${remotePort}`;
    }
    page.moments.push({ moment, acls });
    if (page.moments.length > momentsMax) page.moments.shift();
  }
}

/** Returns the monotonic time of the last response to a client, or the time it connected if that is later. */
export function heardMs({ stats, establishedMs }: ClientConnection, clock: Clock): number {
  return Math.max(stats.lastResponseTimeMs, clock.monotonicMs - (clock.wallMs - establishedMs));
}
