import { expect } from "chai";
import { readCgroupMemoryLimitBytes } from "../../../../../src/server/runtime/limits/cgroupMemoryLimit.ts";

const [v1, v2] = ["/sys/fs/cgroup/memory", "/sys/fs/cgroup"];
const [membership, mounts] = ["/proc/self/cgroup", "/proc/self/mountinfo"];

describe("the cgroup memory limit", () => {
  const cases: readonly (readonly [title: string, files: Partial<Record<string, string>>, bytes: number])[] =
    [
      ["is infinite without cgroups", {}, Infinity],
      ["is infinite if v2 sets none", { [membership]: "0::/", [`${v2}/memory.max`]: "max" }, Infinity],
      [
        "ignores a reservation in v1",
        {
          [membership]: "4:memory:/\n0::/",
          [`${v1}/memory.limit_in_bytes`]: "2000",
          [`${v1}/memory.soft_limit_in_bytes`]: "100",
        },
        2000,
      ],
      [
        "is memory.high in v2 if that is lower",
        { [membership]: "0::/", [`${v2}/memory.max`]: "2000", [`${v2}/memory.high`]: "100" },
        100,
      ],
      [
        "includes the memory.high of a parent in v2",
        { [membership]: "0::/a/b", [`${v2}/a/memory.high`]: "100", [`${v2}/a/b/memory.high`]: "max" },
        100,
      ],
      [
        "is the smallest limit of the parents in v2",
        {
          [membership]: "0::/a/b/c",
          [`${v2}/a/memory.max`]: "3000",
          [`${v2}/a/b/memory.max`]: "1000",
          [`${v2}/a/b/c/memory.max`]: "2000",
        },
        1000,
      ],
      [
        "includes a parent that the container cannot see in v1",
        {
          [membership]: "4:cpu,memory:/task/container",
          [`${v1}/memory.limit_in_bytes`]: "9223372036854771712",
          [`${v1}/memory.stat`]: "cache 5\nhierarchical_memory_limit 1000",
        },
        1000,
      ],
      [
        "finds a cgroup below the subtree that a container mounts",
        {
          [membership]: "4:memory:/docker/id/service",
          [mounts]: `30 20 0:1 /docker/id ${v1} ro - cgroup cgroup rw,memory`,
          [`${v1}/memory.limit_in_bytes`]: "2000",
          [`${v1}/service/memory.limit_in_bytes`]: "1000",
        },
        1000,
      ],
    ];
  for (const [title, files, bytes] of cases)
    it(title, () => {
      expect(readCgroupMemoryLimitBytes((path) => `${files[path] ?? ""}\n`)).to.equal(bytes);
    });
});
