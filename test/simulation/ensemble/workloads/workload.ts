import type { Infer } from "../../../../protocol/jute/schema.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { replyBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { StatPersisted } from "../../../../protocol/records/snapshot.ts";
import { openAcl } from "../../../harness/coreClient.ts";
import type { Reply } from "../../../harness/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { ClientSession } from "../clients/clientSession.ts";
import type { Request, RequestBody, RequestType } from "../clients/codec.ts";
import type { ViolationReporter } from "../oracles/reporter.ts";
import type { Settings } from "../settings.ts";
import type { VirtualTime } from "../virtualTime.ts";

/** Encodes a number as znode data, padded with spaces to `minBytes` bytes. */
export function encodeNumber(value: number, minBytes = 0): Uint8Array {
  return Buffer.from(String(value).padEnd(minBytes), "latin1");
}

/** Decodes the number from znode data. Returns -1 if the data is null. */
export function decodeNumber(data: Uint8Array | null): number {
  return data === null ? -1 : Number(Buffer.from(data).toString());
}

/** The run state and reporting methods available to workloads. */
export interface WorkloadDeps extends ViolationReporter {
  readonly time: VirtualTime;
  readonly settings: Settings;
  /** Whether the wall clock of any server has jumped in this run. */
  readonly hasClockJumped: boolean;
}

/** A client, as seen by a workload. */
export interface WorkloadClient {
  readonly name: string;
  readonly random: SeededRandom;
  readonly session: ClientSession;
}

/** The state of the ensemble at the end of a run, after a long idle period. */
export interface FinalState {
  readonly stats: ReadonlyMap<string, StatPersisted>;
  /** The leader's wall-clock time. */
  readonly wallMs: number;
}

/**
 * A usage pattern shared by all clients, together with its checks. A run has one instance of each workload.
 */
export interface Workload {
  /** The znodes that the workload needs. Each client creates any that are missing before its first round. */
  readonly znodes: readonly { readonly path: string; readonly value?: number; readonly acl?: ACL[] }[];
  join(client: WorkloadClient): WorkloadParticipant;
  checkFinalState?(state: FinalState): void;
}

/** The per-client state and behavior of a workload. */
export interface WorkloadParticipant {
  /**
   * Runs one round of the workload. Called repeatedly. A round is abandoned if a reply or the session is
   * lost, or if a server limit rejects a request.
   */
  runRound(): RequestSteps;
  /** Called when the client has a new connection. */
  onConnect?(): void;
}

/**
 * A sequence of requests, each sent as soon as the previous reply arrives. Yielding null lets the client do
 * other work first.
 */
export type RequestSteps<T = void> = Generator<Request | null, T, Reply>;

type ReplyBodies = typeof replyBodies;

/** A reply whose body is typed by opcode. `body` is present only if `err` is 0. */
type TypedReply<K> = Reply & { readonly body: K extends keyof ReplyBodies ? Infer<ReplyBodies[K]> : null };

/** Thrown when a request fails with an unexpected error code. */
export class UnexpectedReplyError extends Error {}

/**
 * Sends a request. Throws an `UnexpectedReplyError` if the reply has an error code that is not in
 * `allowedErrors`.
 */
export function* sendRequest<K extends RequestType>(
  type: K,
  body: RequestBody<K>,
  ...allowedErrors: number[]
): RequestSteps<TypedReply<K>> {
  const reply = yield { type, body };
  if (reply.err === 0 || allowedErrors.includes(reply.err)) return reply as TypedReply<K>;
  const path: unknown = Reflect.get(body as object, "path");
  throw new UnexpectedReplyError(
    `request type ${type} for ${String(path ?? "multiple znodes")} failed with unexpected error ` +
      `${reply.err}`,
  );
}

export function createZnode(path: string, flags: number): RequestSteps<TypedReply<typeof OpCode.create>> {
  return sendRequest(OpCode.create, { path, data: null, acl: openAcl, flags });
}

export function* pause(): RequestSteps {
  yield null;
}

/** Returns the sequence number at the end of a sequential znode's name. */
export function parseSequenceNumber(name: string | null): number {
  return Number(name?.slice(-10));
}
