import { execFile } from "node:child_process";
import { cp, mkdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { superUser } from "../folders/dumpTree.ts";

const run = promisify(execFile);
const root = fileURLToPath(new URL("../../", import.meta.url));

/** Returns the operating guide's HTTP backup or restore commands, exactly as written. */
async function linesOfManual(command: "snapshot" | "restore"): Promise<string[]> {
  const guide = await readFile(join(root, "docs/operating.md"), "utf8");
  const lines = guide
    .split("\n")
    .filter((line) => line.startsWith("curl ") && line.includes(`/commands/${command}`));
  if (lines.length === 0) throw new Error(`docs/operating.md has no line with curl and /commands/${command}`);
  return lines;
}

/** Runs a command from the guide in `folder`, substituting this server's credentials and port. */
async function type(line: string, folder: string, admin: string): Promise<void> {
  const words = line.replace("localhost:8080/commands", admin);
  const script = `set -e; login='Authorization: digest ${superUser}'; ${words}`;
  await run("bash", ["-c", script], { cwd: folder });
}

/**
 * Takes a backup as described in the guide and verifies the file. Returns its path and the zxid to use in the
 * snapshot's file name.
 */
export async function backUp(folder: string, admin: string): Promise<{ file: string; zxid: string }> {
  const file = join(folder, "backup");
  for (const line of await linesOfManual("snapshot")) {
    await type(line, folder, admin);
    const [, name = ""] = / -o (\S+)/.exec(line) ?? [];
    await rename(join(folder, name), file);
  }
  // This command fails if the file is incomplete.
  const { stdout } = await run(process.execPath, [join(root, "dist/bin/zabra.js"), "snapshot", file]);
  const [, zxid = ""] = /last processed zxid 0x([0-9a-f]+)$/.exec(stdout.trim()) ?? [];
  if (zxid === "") throw new Error(`the last line has no zxid: ${stdout.trim().split("\n").at(-1)}`);
  return { file, zxid };
}

/** Restores the `backup` file in `folder` into the running servers, as described in the guide. */
export async function restoreLive(folder: string, admin: string): Promise<void> {
  for (const line of await linesOfManual("restore")) await type(line, folder, admin);
}

/** Installs a backup as described in the guide's "From files" section. The server must be stopped. */
export async function putIntoPlace(
  dataDir: string,
  { file, zxid }: { readonly file: string; readonly zxid: string },
): Promise<void> {
  const version2 = join(dataDir, "version-2");
  await rm(`${dataDir}-away`, { recursive: true, force: true });
  await rename(version2, `${dataDir}-away`);
  await mkdir(version2);
  await cp(file, join(version2, `snapshot.${zxid}`));
}
