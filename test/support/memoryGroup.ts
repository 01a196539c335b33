import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const versionOne = "/sys/fs/cgroup/memory";
const versionTwo = "/sys/fs/cgroup";

/** A Linux cgroup with a memory limit, like that of a container. */
export class MemoryGroup {
  /** Writing a PID to this file moves the process into the cgroup. */
  readonly processesFile: string;
  readonly #folder: string;

  private constructor(folder: string) {
    this.#folder = folder;
    this.processesFile = join(folder, "cgroup.procs");
  }

  /** Creates a cgroup. Prints the reason and returns null if the system does not allow it. */
  static make(name: string, megabytes: number): MemoryGroup | null {
    const errors: string[] = [];
    for (const [root, limit] of [
      [versionOne, "memory.limit_in_bytes"],
      [versionTwo, "memory.max"],
    ] as const) {
      const group = new MemoryGroup(join(root, `${name}-${process.pid}`));
      try {
        // If this file is missing, this is not a cgroup mount and mkdir would create an ordinary directory.
        readFileSync(join(root, "cgroup.procs"));
        mkdirSync(group.#folder);
      } catch (error) {
        errors.push(String(error));
        continue;
      }
      try {
        writeFileSync(join(group.#folder, limit), String(megabytes * 2 ** 20), { flag: "r+" });
        return group;
      } catch (error) {
        errors.push(String(error));
        group.remove();
      }
    }
    process.stdout.write(`skipped: no control group with a memory limit: ${errors.join("; ")}\n`);
    return null;
  }

  /** Removes the cgroup. All of its processes must have exited. */
  remove(): void {
    rmdirSync(this.#folder);
  }
}
