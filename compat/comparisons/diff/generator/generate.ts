import type { Request, RequestMutation } from "../steps.ts";
import { createManyChildren } from "./manyChildren.ts";
import { openAcl } from "./model.ts";
import { generateMulti, generateMultiRead } from "./multis.ts";
import { pickCreatePath } from "./paths.ts";
import { pick, pickWeighted, type Weighted } from "./pick.ts";
import { setOrChangeQuota } from "./quotas.ts";
import { generateGetEphemerals, generatePlainRead, generateWatchableRead } from "./reads.ts";
import { Sequence, type ModelConn, type RequestGenerator } from "./sequence.ts";
import * as sessions from "./sessions.ts";
import { expireTtlNodes } from "./ttl.ts";
import { generateAddWatch, generateRemoveOrCheckWatches, generateSetWatches } from "./watches.ts";
import * as writes from "./writes.ts";

type ActionGenerator = (sequence: Sequence, conn: ModelConn, generateRequest: RequestGenerator) => void;

const requestGenerators: Weighted<RequestGenerator> = [
  [24, writes.generateCreate],
  [4, writes.generateCreateContainer],
  [3, writes.generateCreateTtl],
  [14, writes.generateDelete],
  [10, writes.generateSetData],
  [5, writes.generateSetAcl],
  [8, generateMulti],
  [3, generateMultiRead],
  [16, generateWatchableRead],
  [5, generatePlainRead],
  [3, generateGetEphemerals],
  [4, generateAddWatch],
  [3, generateRemoveOrCheckWatches],
  [2, generateSetWatches],
  [1, () => ({ op: "ping" })],
];

const actionGenerators: Weighted<ActionGenerator> = [
  [800, sendSingleRequest],
  [80, sendPipelinedRequests],
  [1, sendLargeWrite],
  [20, setOrChangeQuota],
  [3, createManyChildren],
  [25, sessions.addAuth],
  [5, sessions.sendUnusualAuth],
  [8, sessions.sendUnusualRequest],
  [25, sessions.reconnect],
  [3, sessions.openUnusualSession],
  [8, sessions.dropConnection],
  [10, sessions.closeSession],
  [4, sessions.expireSession],
  [0.5, sessions.restartServers],
  [1.5, expireTtlNodes],
];

const maxConns = 4;
const minSteps = 6;
const maxSteps = 40;
/** Step limit for the occasional long sequence, which finds bugs that need more history. */
const maxLongSequenceSteps = 200;
/** The default jute.maxbuffer. */
const maxFrameBytes = 0xfffff;
const unusualXids = [0, -2, -4, -8, 1, 2 ** 31 - 1, -(2 ** 31)];

/**
 * Generates a sequence deterministically from `seed`. `allowUnusualContainers` adds creates whose container
 * flag and opcode disagree. After such a create, ZooKeeper and Zabra report digest mismatches when they open
 * each other's data directory.
 */
export function generateSequence(seed: number, allowUnusualContainers: boolean): Sequence {
  const sequence = new Sequence(seed, allowUnusualContainers);
  const { random } = sequence;
  // Randomize the weights for each sequence, so that some sequences combine several rare operations.
  const generators = requestGenerators.map(
    ([weight, generator]) => [weight * pick(random, [0.1, 1, 1, 4]), generator] as const,
  );
  const generateRequest: RequestGenerator = (currentSequence, conn) =>
    pickWeighted(random, generators)(currentSequence, conn);
  const stepCount =
    minSteps + random.nextInt((random.chance(0.05) ? maxLongSequenceSteps : maxSteps) - minSteps);
  while (sequence.steps.length < stepCount) {
    while (sequence.conns.length === 0 || (sequence.conns.length < maxConns && random.chance(0.1)))
      sequence.openSession(pick(random, sessions.sessionTimeoutsMs));
    pickWeighted(random, actionGenerators)(sequence, sequence.pickConn(), generateRequest);
  }
  return sequence;
}

/** Writes data near or above the maximum frame size. If the frame fits, reads the node back. */
function sendLargeWrite(sequence: Sequence, conn: ModelConn): void {
  const { random } = sequence;
  const { path } = writes.generateSetData(sequence);
  const request: Request = random.chance(0.5)
    ? { op: "setData", path, data: "large", version: -1 }
    : { op: "create", path: pickCreatePath(sequence), data: "large", acl: openAcl, flags: 0 };
  const frameBytes = pick(random, [100_000, 600_000, maxFrameBytes - 1, maxFrameBytes, maxFrameBytes + 1]);
  if (frameBytes > maxFrameBytes) {
    sequence.sendLast(conn, { ...request, frame: frameBytes });
    sequence.markDisconnected(conn);
  } else
    sequence.send(conn, [
      { ...request, frame: frameBytes },
      { op: "getData", path: request.path, watch: false },
    ]);
}

/** Sends one request, occasionally truncated, with trailing bytes, or with an unusual xid. */
function sendSingleRequest(sequence: Sequence, conn: ModelConn, generateRequest: RequestGenerator): void {
  const { random } = sequence;
  const request = generateRequest(sequence, conn);
  const mutation = pickWeighted<() => RequestMutation>(random, [
    [96, () => ({})],
    [1, () => ({ cut: random.nextInt(30) })],
    [1, () => ({ tail: "00ff00" })],
    [2, () => ({ xid: pick(random, unusualXids) })],
  ])();
  sequence.send(conn, [Object.assign({}, request, mutation)]);
}

/** Sends several requests in a single socket write. */
function sendPipelinedRequests(sequence: Sequence, conn: ModelConn, generateRequest: RequestGenerator): void {
  const count = 2 + sequence.random.nextInt(sequence.random.chance(0.05) ? 40 : 5);
  sequence.send(
    conn,
    Array.from({ length: count }, () => generateRequest(sequence, conn)),
  );
}
