import type { Infer } from "../../../../protocol/jute/schema.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { replyBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { StatPersisted } from "../../../../protocol/records/snapshot.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { Received, Reply } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { RequestBody, RequestType } from "../clientFrames.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** What the run tells its workloads, and what they tell it. */
export interface WorkloadHost {
  readonly time: VirtualTime;
  /** Those that a leader has begun to close. */
  readonly endedSessions: ReadonlySet<bigint>;
  /** Whether the wall clock of any server has jumped in this run. */
  readonly hasClockJumped: boolean;
  violated(text: string): void;
  /** Counts a case that a check is about. A check whose case never comes proves nothing. */
  met(what: string): void;
}

/** One client, as a workload sees it. */
export interface User {
  readonly name: string;
  readonly random: SeededRandom;
  readonly sessionId: bigint;
  /** The newest zxid that an answer has shown. */
  readonly lastZxid: bigint;
  /** Logs the present connection in with a digest. Nobody waits for the answer. */
  logIn(credentials: string): void;
}

/** The ensemble after a long quiet time. */
export interface EndState {
  readonly stats: ReadonlyMap<string, StatPersisted>;
  /** The leader's wall clock. */
  readonly wallMs: number;
}

/** Something that clients do together, with its check. A run has one of each. */
export interface Workload {
  /** The znodes that each client creates first, unless they are there. */
  readonly znodes: readonly { readonly path: string; readonly value?: number; readonly acl?: ACL[] }[];
  join(user: User): Part;
  checkEnd?(end: EndState): void;
}

export type WatchEvent = Received & { readonly kind: "event" };

/** What one client does in a workload. */
export interface Part {
  /** Runs again and again. It ends early where an answer or the session is lost. */
  round(): Steps;
  /** The client has a new connection. Returns what it must send first. */
  connected?(isSameSession: boolean): Steps | null;
  /** An event for one of the workload's `znodes`. */
  told?(event: WatchEvent): void;
}

export interface Request {
  readonly type: RequestType;
  readonly body: RequestBody<RequestType>;
  /** Runs as soon as the request is sent. */
  readonly whenSent?: () => void;
}

/** Requests, each sent as soon as the one before is answered. Null lets the client do other things first. */
export type Steps<T = void> = Generator<Request | null, T, Reply>;

type ReplyBodies = typeof replyBodies;

/** `body` is there only if `err` is 0. */
export type Answer<K> = Reply & { readonly body: K extends keyof ReplyBodies ? Infer<ReplyBodies[K]> : null };

/** An error that a request must not get. */
export class Refusal extends Error {}

/** Sends a request. Throws a Refusal if the answer has an error that is not `allowed`. */
export function* ask<K extends RequestType>(
  type: K,
  body: RequestBody<K>,
  ...allowed: number[]
): Steps<Answer<K>> {
  const reply = yield { type, body };
  if (reply.err === 0 || allowed.includes(reply.err)) return reply as Answer<K>;
  const path: unknown = Reflect.get(body as object, "path");
  throw new Refusal(`request ${type} for ${String(path ?? "several znodes")} is refused with ${reply.err}`);
}

export function create(path: string, flags: number): Steps<Answer<typeof OpCode.create>> {
  return ask(OpCode.create, { path, data: null, acl: openAcl, flags });
}

export function* pause(): Steps {
  yield null;
}

/** A SetWatches2 without a watch. */
export const noWatches = {
  relativeZxid: 0n,
  dataWatches: [],
  existWatches: [],
  childWatches: [],
  persistentWatches: [],
  persistentRecursiveWatches: [],
};

/** The number at the end of a sequential znode's name. */
export function sequenceOf(name: string | null): number {
  return Number(name?.slice(-10));
}
