import type { SeededRandom } from "../../random.ts";
import { diskError, type DiskOperation, type SimulatedDisk } from "../../simulatedDisk.ts";

/**
 * Errors that a network file system, or a volume that is not mounted yet, can return for a file that exists.
 */
const codes = ["EIO", "ESTALE", "EACCES", "ENOENT"];
/** Operations that can fail: listing a directory, reading a file's metadata, or reading its contents. */
const looks: readonly DiskOperation["name"][] = ["list", "stat", "stat", "stat", "read"];

/** Hides one type of file from any server that starts on the disk, until the disk's `fault` is cleared. */
export function hideFile(disk: SimulatedDisk, random: SeededRandom): void {
  const look = looks[random.below(looks.length)];
  const code = codes[random.below(codes.length)];
  const file = random.chance(0.6) ? /\/log\./ : random.chance(0.5) ? /\/snapshot\./ : /Epoch$/;
  disk.fault = ({ name, path }) =>
    name === look && (look === "list" || file.test(path)) ? diskError(code, path) : null;
}
