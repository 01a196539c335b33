import type { CreateFields, WriteRequest } from "../steps.ts";
import { pickAcl } from "./acls.ts";
import { pickCreatePath, pickExistingPath, pickTargetPath } from "./paths.ts";
import { pick, pickWeighted } from "./pick.ts";
import type { Sequence } from "./sequence.ts";

/** A TTL that outlasts any sequence. */
const longTtlMs = 3_600_000;

const sampleData = ["", "x", "some data", "é\u0000", "0123456789".repeat(5)];

/** Returns random node data, occasionally null. */
export function pickData({ random }: Sequence): string | null {
  return random.chance(0.1) ? null : pick(random, sampleData);
}

function generateCreateFields(sequence: Sequence, flags: number): CreateFields {
  return { path: pickCreatePath(sequence), data: pickData(sequence), acl: pickAcl(sequence), flags };
}

/** Generates a create or create2 request, occasionally with an unsupported create mode. */
export function generateCreate(sequence: Sequence): WriteRequest {
  const { random } = sequence;
  const flags = pickWeighted(random, [
    [45, 0],
    [25, 1],
    [15, 2],
    [10, 3],
    [sequence.unusualContainers ? 2 : 0, 4],
    [1, 5],
    [1, 6],
    [1, 7],
    [1, -1],
  ]);
  return { op: random.chance(0.5) ? "create" : "create2", ...generateCreateFields(sequence, flags) };
}

export function generateCreateContainer(sequence: Sequence): WriteRequest {
  const flags = sequence.unusualContainers && sequence.random.chance(0.2) ? sequence.random.nextInt(4) : 4;
  return { op: "createContainer", ...generateCreateFields(sequence, flags) };
}

export function generateCreateTtl(sequence: Sequence): WriteRequest {
  const { random } = sequence;
  const flags = pickWeighted(random, [
    [60, 5],
    [20, 6],
    [2, 0],
    [2, 1],
    [1, 4],
    [1, 7],
  ]);
  const ttl = random.chance(0.9)
    ? longTtlMs + random.nextInt(1000)
    : pick(random, [0, -1, -2, 2 ** 40 - 1, 2 ** 40]);
  return { op: "createTTL", ...generateCreateFields(sequence, flags), ttl };
}

/**
 * Returns an expected version for a request: -1 (any version), the current version, or an incorrect version.
 */
function pickVersion({ random }: Sequence, currentVersion: number): number {
  return pickWeighted(random, [
    [50, -1],
    [30, currentVersion],
    [5, currentVersion + 1],
    [5, Math.max(0, currentVersion - 1)],
    [1, -2],
  ]);
}

export function generateDelete(sequence: Sequence): WriteRequest {
  const { random, model } = sequence;
  const leaves = model.listPaths().filter((path) => model.nodes.get(path)?.childCount === 0);
  const path = leaves.length > 0 && random.chance(0.7) ? pick(random, leaves) : pickTargetPath(sequence);
  return { op: "delete", path, version: pickVersion(sequence, model.nodes.get(path ?? "")?.version ?? 0) };
}

export function generateSetData(sequence: Sequence): WriteRequest {
  const path = pickTargetPath(sequence);
  const currentVersion = sequence.model.nodes.get(path ?? "")?.version ?? 0;
  return { op: "setData", path, data: pickData(sequence), version: pickVersion(sequence, currentVersion) };
}

export function generateSetAcl(sequence: Sequence): WriteRequest {
  const path = sequence.random.chance(0.8) ? pickExistingPath(sequence) : pickTargetPath(sequence);
  const currentVersion = sequence.model.nodes.get(path ?? "")?.aversion ?? 0;
  // Nodes outside the sequence's root belong to the superuser and are shared by all sequences, so leave their
  // ACLs unchanged.
  const safePath = path === null || path.startsWith("$R") ? path : "$R";
  return {
    op: "setACL",
    path: safePath,
    acl: pickAcl(sequence, 0.3),
    version: pickVersion(sequence, currentVersion),
  };
}

export function generateCheck(sequence: Sequence): WriteRequest {
  const path = pickTargetPath(sequence);
  const currentVersion = sequence.model.nodes.get(path ?? "")?.version ?? 0;
  return { op: "check", path, version: pickVersion(sequence, currentVersion) };
}
