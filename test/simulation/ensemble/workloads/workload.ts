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

/** What the run tells its workloads, and what they tell it. */
export interface WorkloadHost extends Verdicts {
  readonly time: VirtualTime;
  readonly settings: Settings;
  readonly sids: readonly bigint[];
  /** Whether the wall clock of any server has jumped in this run. */
  readonly hasClockJumped: boolean;
  lastReleaseExcuse(sids: readonly (bigint | null)[]): string | null;
}

/** One client, as a workload sees it. */
export interface User {
  readonly name: string;
  readonly random: SeededRandom;
  readonly session: ClientSession;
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

/** What one client does in a workload. */
export interface Part {
  /** Runs again and again. It ends early if a reply or the session is lost, or a limit rejects a request. */
  round(): Steps;
  /** The client has a new connection. */
  connected?(): void;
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

/** The number at the end of a sequential znode's name. */
export function sequenceOf(name: string | null): number {
  return Number(name?.slice(-10));
}
