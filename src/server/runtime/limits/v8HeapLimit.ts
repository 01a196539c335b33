import { createRequire } from "node:module";
import { totalmem } from "node:os";
import { bytesPerMebibyte } from "../../../util/byteSizes.ts";

/** The inputs that determine the size of V8's old generation. Sizes are in MB. */
interface HeapSettings {
  /** V8's combined limit for both generations. */
  readonly heapMb: number;
  readonly nodeMajor?: number;
  /** Memory of the machine or container, as Node sees it. */
  readonly memoryMb: number;
  /** NODE_OPTIONS, followed by Node's command-line options. */
  readonly options: string;
  /** `maxYoungGenerationSizeMb` of a worker thread. Undefined in the main thread. */
  readonly workerYoungMb?: number | undefined;
}

/** Returns the young generation size: three semi-spaces, each rounded up to a power of two by V8. */
function computeYoungGenerationMb(semiSpaceMb: number): number {
  return 3 * 2 ** Math.ceil(Math.log2(semiSpaceMb));
}

/** The old generation's minimum share of --max-heap-size. V8 gives the young generation up to 19%. */
const minOldGenerationFraction = 0.8;
/** The largest default young generation by major version of Node. Node 24 has the largest, 192 MB. */
const maxYoungGenerationMbByNodeMajor: Readonly<Partial<Record<number, number>>> = { 20: 48, 22: 48, 26: 96 };
/** Smallest plausible old generation size. A server can barely start with less. */
const minOldGenerationMb = 32;

/**
 * Returns the old generation limit in MB. The process aborts at this limit, but V8 reports only the combined
 * limit of both generations. The young generation takes 3 to 192 MB, depending on the version and the
 * machine.
 *
 * A heap size option is trusted only if it implies a valid young generation size, because a program can
 * change NODE_OPTIONS after V8 has read it.
 */
export function deriveOldGenerationMb({
  heapMb,
  memoryMb,
  options,
  workerYoungMb,
  nodeMajor = 24,
}: HeapSettings): number {
  const readOption = (name: string): number => {
    const matches = options.replace(/_/g, "-").matchAll(new RegExp(`-max-${name}[= ]"?([\\d.]+)`, "g"));
    return Number([...matches].at(-1)?.[1] ?? 0);
  };
  const candidates: number[] = [];
  for (let youngGenerationMb = 3; youngGenerationMb < heapMb; youngGenerationMb *= 2)
    candidates.unshift(heapMb - youngGenerationMb);
  const isNear = (a: number, b: number): boolean => Math.abs(a - b) < 1.5;

  const requestedMb =
    (readOption("old-space-size-percentage") * memoryMb) / 100 || readOption("old-space-size");
  const requestedMatch = candidates.findLast((mb) => requestedMb > 0 && isNear(mb, requestedMb));
  if (requestedMatch !== undefined) return requestedMatch;

  const isHeapSizeSet = readOption("heap-size") === heapMb;
  const semiSpaceMb = readOption("semi-space-size") || (isHeapSizeSet ? 0 : (workerYoungMb ?? 0) / 3);
  if (semiSpaceMb > 0 && computeYoungGenerationMb(semiSpaceMb) < heapMb)
    return heapMb - computeYoungGenerationMb(semiSpaceMb);

  // V8's default is half of the memory, at least 256 MB and at most 2 or 4 GB.
  // If several candidates match, the smallest is the safest.
  const halfMemoryMb = Math.max(memoryMb / 2, 256);
  const defaultMatch = candidates.find((mb) =>
    [2048, 4096, Infinity].some((capMb) => isNear(mb, Math.min(halfMemoryMb, capMb))),
  );
  if (defaultMatch !== undefined && !isHeapSizeSet) return defaultMatch;
  if (requestedMb > 0 && requestedMb < heapMb) return requestedMb;
  if (isHeapSizeSet) return heapMb * minOldGenerationFraction;

  // No heap option is visible, perhaps because the program cleared NODE_OPTIONS. Assume the lowest limit.
  const maxYoungGenerationMb = maxYoungGenerationMbByNodeMajor[nodeMajor] ?? 192;
  const smallestMatch = candidates.find(
    (mb) => mb >= minOldGenerationMb && heapMb - mb <= maxYoungGenerationMb,
  );
  return Math.min(smallestMatch ?? Infinity, heapMb * minOldGenerationFraction);
}

const nodeOptions = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");

/** Returns the limit of this thread's old generation in bytes. */
export function readOldGenerationBytes(heapBytes: number): number {
  // Node sizes the heap from this value, even if it is only a reservation.
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  // A static import would add this module's load time to every startup.
  const workerThreads: typeof import("node:worker_threads") = createRequire(process.execPath)(
    "node:worker_threads",
  );
  const workerYoungMb = workerThreads.resourceLimits.maxYoungGenerationSizeMb;
  const [heapMb, memoryMb] = [heapBytes / bytesPerMebibyte, memoryBytes / bytesPerMebibyte];
  const nodeMajor = Number.parseInt(process.versions.node);
  return (
    deriveOldGenerationMb({ heapMb, memoryMb, options: nodeOptions, workerYoungMb, nodeMajor }) *
    bytesPerMebibyte
  );
}

/** Returns true if NODE_OPTIONS sets the heap size, in which case Java heap options have no effect. */
export function isNodeHeapSizeSet(env: NodeJS.ProcessEnv): boolean {
  return /max[-_](old[-_]space|heap)[-_]size/.test(env["NODE_OPTIONS"] ?? "");
}
