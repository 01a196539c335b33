import { createRequire } from "node:module";

const megabyte = 1024 * 1024;

/** The inputs that determine the size of V8's old generation. Sizes are in MB. */
export interface HeapSettings {
  /** V8's combined limit for both generations. */
  readonly heapMb: number;
  readonly nodeMajor?: number;
  /** Memory of the machine or container. */
  readonly memoryMb: number;
  /** NODE_OPTIONS, followed by Node's command-line options. */
  readonly options: string;
  /** `maxYoungGenerationSizeMb` of a worker thread. Undefined in the main thread. */
  readonly workerYoungMb?: number | undefined;
}

/** The young generation is three semi-spaces, and V8 rounds their size up to a power of two. */
function youngMbFor(semiSpaceMb: number): number {
  return 3 * 2 ** Math.ceil(Math.log2(semiSpaceMb));
}

/** When V8 divides a given heap size, the young generation gets up to 19 %. */
const oldShareMin = 0.8;
/** The largest default young generation by major version of Node. Node 24 has the largest, 192 MB. */
const defaultYoungMbMax: Readonly<Partial<Record<number, number>>> = { 20: 48, 22: 48, 26: 96 };
/** A smaller old generation is unlikely, because a server can hardly start in it. */
const oldMbMin = 32;

/**
 * Returns the old generation limit in MB. The process aborts at this limit, but V8 reports only the combined
 * limit of both generations. The young generation takes 3 to 192 MB, depending on the version and the
 * machine.
 *
 * An option takes precedence only if it implies a valid young generation size, because a program can change
 * NODE_OPTIONS after V8 has read it.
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
  for (let youngMb = 3; youngMb < heapMb; youngMb *= 2) candidates.unshift(heapMb - youngMb);
  const isNear = (one: number, other: number): boolean => Math.abs(one - other) < 1.5;

  const requestedMb =
    (readOption("old-space-size-percentage") * memoryMb) / 100 || readOption("old-space-size");
  const requested = candidates.findLast((mb) => requestedMb > 0 && isNear(mb, requestedMb));
  if (requested !== undefined) return requested;

  const isHeapSizeSet = readOption("heap-size") === heapMb;
  const semiSpaceMb = readOption("semi-space-size") || (isHeapSizeSet ? 0 : (workerYoungMb ?? 0) / 3);
  if (semiSpaceMb > 0 && youngMbFor(semiSpaceMb) < heapMb) return heapMb - youngMbFor(semiSpaceMb);

  // V8's default is half of the memory, at least 256 MB and at most 2 or 4 GB.
  // If several candidates match, the smallest is the safest.
  const halfMb = Math.max(memoryMb / 2, 256);
  const byDefault = candidates.find((mb) =>
    [2048, 4096, Infinity].some((max) => isNear(mb, Math.min(halfMb, max))),
  );
  if (byDefault !== undefined && !isHeapSizeSet) return byDefault;
  if (requestedMb > 0 && requestedMb < heapMb) return requestedMb;
  if (isHeapSizeSet) return heapMb * oldShareMin;

  // The option is not visible, for example because the program has removed NODE_OPTIONS. Assume the worst.
  const youngMbMax = defaultYoungMbMax[nodeMajor] ?? 192;
  const smallest = candidates.find((mb) => mb >= oldMbMin && heapMb - mb <= youngMbMax);
  return Math.min(smallest ?? Infinity, heapMb * oldShareMin);
}

const options = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");

/** Returns the limit of this thread's old generation in bytes. */
export function readOldGenerationBytes(heapBytes: number, memoryBytes: number): number {
  // A static import would add this module's load time to every startup.
  const threads: typeof import("node:worker_threads") = createRequire(process.execPath)(
    "node:worker_threads",
  );
  const workerYoungMb = threads.resourceLimits.maxYoungGenerationSizeMb;
  const [heapMb, memoryMb] = [heapBytes / megabyte, memoryBytes / megabyte];
  const nodeMajor = Number.parseInt(process.versions.node);
  return deriveOldGenerationMb({ heapMb, memoryMb, options, workerYoungMb, nodeMajor }) * megabyte;
}
