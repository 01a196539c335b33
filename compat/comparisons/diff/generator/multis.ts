import type { MultiOp, PlainRequest } from "../steps.ts";
import { Model } from "./model.ts";
import { pickTargetPath } from "./paths.ts";
import { pick, pickWeighted } from "./pick.ts";
import type { ModelConn, Sequence } from "./sequence.ts";
import * as writes from "./writes.ts";

/**
 * Generates a multi. Each operation is generated from a model that includes the effects of the preceding
 * operations.
 */
export function generateMulti(sequence: Sequence, conn: ModelConn): PlainRequest {
  const { random } = sequence;
  const draftSequence = Object.create(sequence, { model: { value: cloneModel(sequence.model) } }) as Sequence;
  const ops: MultiOp[] = [];
  const opCount = random.nextInt(5);
  for (let i = 0; i < opCount; i++) {
    const op = pickWeighted<(currentSequence: Sequence) => MultiOp>(random, [
      [30, writes.generateCreate],
      [20, writes.generateDelete],
      [20, writes.generateSetData],
      [15, writes.generateCheck],
      [5, writes.generateCreateContainer],
      [5, writes.generateCreateTtl],
      [0.5, generateDisallowedOp],
    ])(draftSequence);
    draftSequence.model.apply(op, conn);
    ops.push(op);
  }
  return { op: "multi", ops, ...(random.chance(0.01) ? { noEnd: true } : {}) };
}

/** Generates an operation that is not allowed in a multi. */
function generateDisallowedOp(sequence: Sequence): MultiOp {
  return pickWeighted<(currentSequence: Sequence) => MultiOp>(sequence.random, [
    [1, writes.generateSetAcl],
    [1, (currentSequence) => ({ op: "getData", path: pickTargetPath(currentSequence), watch: false })],
    [1, (currentSequence) => ({ op: "exists", path: pickTargetPath(currentSequence), watch: false })],
  ])(sequence);
}

export function generateMultiRead(sequence: Sequence): PlainRequest {
  const { random } = sequence;
  const ops: MultiOp[] = Array.from({ length: random.nextInt(5) }, () =>
    random.chance(0.03)
      ? pick(random, [writes.generateSetData, generateDisallowedOp, writes.generateCheck])(sequence)
      : {
          op: pick(random, ["getData", "getChildren"] as const),
          path: pickTargetPath(sequence),
          watch: random.chance(0.3),
        },
  );
  return { op: "multiRead", ops };
}

function cloneModel(model: Model): Model {
  const copy = new Model();
  copy.nodes.clear();
  for (const [path, node] of model.nodes) copy.nodes.set(path, { ...node });
  copy.deletedPaths.push(...model.deletedPaths);
  return copy;
}
