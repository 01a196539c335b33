import { bytesPerMebibyte, toMebibytes } from "../../util/byteSizes.ts";
import { getTotalMemoryBytes, type MemoryLimit } from "../runtime/limits/memoryMonitor.ts";
import type { JvmOptionSource } from "./jvmOptions.ts";
import type { ConfigNotices } from "./settingsStore.ts";

/**
 * Minimum memory limit. With a lower limit, an idle server would already use much of its budget and reject
 * all requests.
 */
const minMemoryLimitBytes = 64 * bytesPerMebibyte;

const BYTES_BY_UNIT: Readonly<Record<string, number>> = {
  "": 1,
  k: 1024,
  m: bytesPerMebibyte,
  g: 1024 * bytesPerMebibyte,
  t: 1024 * 1024 * bytesPerMebibyte,
};

/**
 * Returns the heap limit set by the JVM options: the last -Xmx or -XX:MaxHeapSize, or else the last
 * -XX:MaxRAMPercentage. Returns null if none is set. Later sources take precedence.
 */
export function parseHeapLimit(
  sources: readonly JvmOptionSource[],
  notices: ConfigNotices,
): MemoryLimit | null {
  const options = sources.flatMap(({ origin, args }) => args.map((arg) => ({ origin, arg })));
  const findLimit = (parseSize: (arg: string) => number | null): MemoryLimit | null => {
    for (const { origin, arg } of options.toReversed()) {
      const limitBytes = parseSize(arg);
      if (limitBytes !== null) return { bytes: limitBytes, origin: `${arg} in ${origin}` };
    }
    return null;
  };
  for (const { origin, arg } of options)
    if (
      /^-(Xmx|XX:Max(HeapSize|RAMPercentage))/.test(arg) &&
      (parseHeapSize(arg) ?? parseRamPercentage(arg)) === null
    )
      notices.warn(
        `${origin}: ignoring ${arg}, which is not a valid size`,
        "for example, use -Xmx1000m for 1000 MB",
      );
  const limit = findLimit(parseHeapSize) ?? findLimit(parseRamPercentage);
  if (limit === null) return null;
  const limitBytes = Math.max(limit.bytes, minMemoryLimitBytes);
  if (limitBytes > limit.bytes)
    notices.warn(`${limit.origin}: the memory limit is too low; using ${toMebibytes(limitBytes)} MB instead`);
  else
    notices.info(
      `${limit.origin}: limiting the combined size of the heap and znodes to ${toMebibytes(limitBytes)} MB`,
    );
  return { ...limit, bytes: limitBytes };
}

function parseHeapSize(arg: string): number | null {
  const match = /^-(?:Xmx=?|XX:MaxHeapSize=)(\d+(?:\.\d+)?)(?:([kmgt])i?b?)?$/i.exec(arg);
  return match === null ? null : Number(match[1]) * BYTES_BY_UNIT[(match[2] ?? "").toLowerCase()];
}

function parseRamPercentage(arg: string): number | null {
  const match = /^-XX:MaxRAMPercentage=(\d+(?:\.\d+)?)$/.exec(arg);
  return match === null ? null : Math.trunc((getTotalMemoryBytes() * Number(match[1])) / 100);
}
