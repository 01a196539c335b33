import type { SeededRandom } from "../../random.ts";
import { diskError, type DiskOperation, type SimulatedDisk } from "../../simulatedDisk.ts";

/** What a disk of the network, or one that is not mounted yet, answers for a file that it has. */
const codes = ["EIO", "ESTALE", "EACCES", "ENOENT"];
/** What the folder shows, what is known of a file, what is in it. */
const looks: readonly DiskOperation["name"][] = ["list", "stat", "stat", "stat", "read"];

/** Hides one kind of file from whoever starts on the disk, until its `fault` is taken away. */
export function hideFile(disk: SimulatedDisk, random: SeededRandom): void {
  const look = looks[random.below(looks.length)];
  const code = codes[random.below(codes.length)];
  const file = random.chance(0.6) ? /\/log\./ : random.chance(0.5) ? /\/snapshot\./ : /Epoch$/;
  disk.fault = ({ name, path }) =>
    name === look && (look === "list" || file.test(path)) ? diskError(code, path) : null;
}
