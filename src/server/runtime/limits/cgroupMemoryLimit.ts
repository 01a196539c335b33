import { posix } from "node:path";
import { readSystemFile } from "../../../node/fileQueries.ts";

/*
 * Node's `process.constrainedMemory()` is unsuitable as a limit: it returns a reservation (v1's soft limit)
 * if that is lower, and it ignores the parent cgroups.
 */

/** Returns a file's contents, or an empty string if the file cannot be read. */
type ReadFile = (path: string) => string;

/** Returns the smallest memory limit of this process's cgroup and its parents, or Infinity. */
export function readCgroupMemoryLimitBytes(readFile: ReadFile = readSystemFile): number {
  const membership = readFile("/proc/self/cgroup");
  // A host with both versions has its memory controller in v1.
  const v1Path = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(membership)?.[1];
  const cgroupPath = v1Path ?? /^0::(.*)$/m.exec(membership)?.[1];
  if (cgroupPath === undefined) return Infinity;
  const mountPoint = v1Path === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
  const limits = listVisibleCgroups(cgroupPath, mountPoint, readFile).flatMap((dir) =>
    v1Path === undefined
      ? // Above memory.high, the kernel throttles the process until it stalls.
        [readFile(`${dir}/memory.max`), readFile(`${dir}/memory.high`)]
      : [
          readFile(`${dir}/memory.limit_in_bytes`),
          // This value includes the parents that are not visible, such as an ECS task.
          /^hierarchical_memory_limit (\d+)/m.exec(readFile(`${dir}/memory.stat`))?.[1],
        ],
  );
  return Math.min(...limits.map(Number).filter((bytes) => bytes > 0));
}

/** Returns the directories of a cgroup and its parents. A container can mount a subtree of the hierarchy. */
function listVisibleCgroups(cgroupPath: string, mountPoint: string, readFile: ReadFile): string[] {
  const mounts = readFile("/proc/self/mountinfo")
    .split("\n")
    .map((line) => line.split(" "));
  const mountRoot = mounts.findLast((fields) => fields[4] === mountPoint)?.[3] ?? "/";
  const names = posix.relative(mountRoot, cgroupPath).split("/");
  if (names[0] === "" || names[0] === "..") return [mountPoint];
  return [mountPoint, ...names.map((_, index) => posix.join(mountPoint, ...names.slice(0, index + 1)))];
}
