import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Returns a command prefix that adds `slowMs` to every file sync. Requires gcc, and writes the compiled
 * library to `folder`.
 */
export function slowDisk(slowMs: string, folder: string): readonly string[] {
  const library = join(folder, "slowSync.so");
  const source = fileURLToPath(new URL("slowSync.c", import.meta.url));
  execFileSync("gcc", ["-shared", "-fPIC", `-DSLOW_MS=${slowMs}`, "-o", library, source]);
  return ["env", `LD_PRELOAD=${library}`];
}
