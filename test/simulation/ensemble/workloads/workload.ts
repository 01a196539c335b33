import type { Infer } from "../../../../protocol/jute/schema.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { replyBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { StatPersisted } from "../../../../protocol/records/snapshot.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { Reply } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { Request, RequestBody, RequestType } from "../clients/clientFrames.ts";
import type { ClientSession } from "../clients/clientSession.ts";
import type { Verdicts } from "../oracles/verdicts.ts";
import type { Settings } from "../settings.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** The run state and reporting methods available to workloads. */
export interface WorkloadHost extends Verdicts {
  readonly time: VirtualTime;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  /** Whether the wall clock of any server has jumped in this run. */
  readonly hasClockJumped: boolean;
  lastReleaseExcuse(sids: readonly (bigint | null)[]): string | null;
}

/** A client, as seen by a workload. */
export interface User {
  readonly name: string;
  readonly random: SeededRandom;
  readonly session: ClientSession;
}

/** The state of the ensemble after a long idle period. */
export interface EndState {
  readonly stats: ReadonlyMap<string, StatPersisted>;
  /** The leader's wall clock. */
  readonly wallMs: number;
}

/**
 * A usage pattern shared by all clients, together with its checks. A run has one instance of each workload.
 */
export interface Workload {
  /** The znodes that each client creates first if they do not exist. */
  readonly znodes: readonly { readonly path: string; readonly value?: number; readonly acl?: ACL[] }[];
  join(user: User): Part;
  checkEnd?(end: EndState): void;
}

/** One client's part in a workload. */
export interface Part {
  /**
   * Runs repeatedly. A round ends early if a reply or the session is lost, or if a server limit rejects a
   * request.
   */
  round(): Steps;
  /** Called when the client has a new connection. */
  connected?(): void;
}

/**
 * A sequence of requests, each sent as soon as the previous one is answered. Yielding null lets the client do
 * other work first.
 */
export type Steps<T = void> = Generator<Request | null, T, Reply>;

type ReplyBodies = typeof replyBodies;

/** `body` is present only if `err` is 0. */
export type Answer<K> = Reply & { readonly body: K extends keyof ReplyBodies ? Infer<ReplyBodies[K]> : null };

/** Thrown when a request fails with an unexpected error code. */
export class Refusal extends Error {}

/** Sends a request. Throws a `Refusal` if the reply has an error code that is not in `allowed`. */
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

/** Returns the sequence number at the end of a sequential znode's name. */
export function sequenceOf(name: string | null): number {
  return Number(name?.slice(-10));
}
