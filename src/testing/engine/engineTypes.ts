import type { OwnLog } from "../../shell/log/embeddingLog.ts";
import type { LogLevel } from "../../shell/log/logLevel.ts";

/** Options of `startEngine`. All of them are optional. */
export interface EngineOptions {
  /** Number of servers, 1 by default. */
  readonly servers?: number;
  /** Port of the first server; the others have the next ones. By default each takes any free port. */
  readonly port?: number;
  /** Address to listen on. The default is the loopback. */
  readonly host?: string;
  /** With `virtual`, sessions, TTL and container znodes only end during `advance`. */
  readonly clock?: "real" | "virtual";
  /** Seed of random faults. There are none without it. */
  readonly chaos?: string | number;
  /** Whether the servers have a console. It is loaded when somebody looks at it. */
  readonly console?: boolean;
  /** More keys, written as in zoo.cfg. */
  readonly config?: Readonly<Record<string, string | number | boolean>>;
  /** As for `startServer`: a level, or a log. By default nothing is logged. */
  readonly log?: LogLevel | OwnLog;
}

/**
 * The id of a session in any form that a client gives it: text as `SessionInfo` has it, also without 0x or
 * in decimal digits, a bigint, or the eight bytes of node-zookeeper-client. `all` stands for each. A number
 * beyond 2^53 is refused, since it has lost digits.
 */
export type SessionId = string | number | bigint | Uint8Array;

/** A session of a client. Ids are written like 0x1000a2b3c4d0000. */
export interface SessionInfo {
  readonly id: string;
  /** The server that its client was connected to last. */
  readonly server: number;
  readonly connected: boolean;
  /** Address of the client, as host:port. */
  readonly address: string;
  readonly timeoutMs: number;
  /** Time since its last request. */
  readonly silentMs: number;
  readonly watches: number;
  readonly ephemerals: readonly string[];
}

/** What happened between a client and a server. */
export interface WireEvent {
  readonly what:
    "connected" | "disconnected" | "expired" | "closed" | "watch-set" | "watch-fired" | "fault" | "leader";
  /** Milliseconds since the start of the engine. */
  readonly atMs: number;
  readonly session?: string;
  readonly path?: string;
  readonly server?: number;
  /** Of a fault: what it does, as in `Fault.do`. */
  readonly do?: string;
  /** Of a fault: the request that it struck. */
  readonly op?: string;
}

/** What a fault has struck. */
export interface FaultHit {
  readonly session?: string;
  readonly op?: string;
  readonly path?: string;
  readonly server?: number;
  /** Milliseconds since the start of the engine. */
  readonly atMs: number;
}

/** A fault that was added and not lifted. One that is used up strikes nothing more. */
export interface ActiveFault {
  readonly id: string;
  /** The fault as it was added. */
  readonly fault: Readonly<Record<string, unknown>>;
  readonly hits: readonly FaultHit[];
  lift(): Promise<void>;
}
