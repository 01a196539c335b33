import { execFile } from "node:child_process";
import { cp, mkdir, readFile, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { superUser } from "../../harness/server.ts";

const execFileAsync = promisify(execFile);

/** Returns the backup guide's HTTP backup or restore commands, exactly as written. */
async function readGuideCommands(command: "snapshot" | "restore"): Promise<string[]> {
  const guide = await readFile(join(repoRoot, "docs/backup.md"), "utf8");
  const lines = guide
    .split("\n")
    .filter((line) => line.startsWith("curl ") && line.includes(`/commands/${command}`));
  if (lines.length === 0) throw new Error(`docs/backup.md has no curl command for /commands/${command}`);
  return lines;
}

/** Runs a command from the guide in `dir`, substituting this server's credentials and port. */
async function runGuideCommand(line: string, dir: string, adminUrl: string): Promise<void> {
  const command = line.replace("localhost:8080", adminUrl);
  const script = `set -e; login='Authorization: digest ${superUser}'; ${command}`;
  await execFileAsync("bash", ["-c", script], { cwd: dir });
}

/**
 * Takes a backup as described in docs/backup.md and verifies the file. Returns the file's path and the
 * zxid to use in the snapshot's file name.
 */
export async function takeBackup(dir: string, adminUrl: string): Promise<{ file: string; zxid: string }> {
  const file = join(dir, "backup");
  for (const line of await readGuideCommands("snapshot")) {
    await runGuideCommand(line, dir, adminUrl);
    const [, name = ""] = / -o (\S+)/.exec(line) ?? [];
    await rename(join(dir, name), file);
  }
  // Verify the backup with `zabra snapshot`, which fails if the file is incomplete.
  const { stdout } = await execFileAsync(process.execPath, [zabraBin, "snapshot", file]);
  const [, zxid = ""] = /last processed zxid 0x([0-9a-f]+)$/.exec(stdout.trim()) ?? [];
  if (zxid === "") throw new Error(`the last line has no zxid: ${stdout.trim().split("\n").at(-1)}`);
  return { file, zxid };
}

/** Restores the `backup` file in `dir` into the running servers, as described in docs/backup.md. */
export async function restoreOnline(dir: string, adminUrl: string): Promise<void> {
  for (const line of await readGuideCommands("restore")) await runGuideCommand(line, dir, adminUrl);
}

/** Installs a backup as described in the guide's "Restore from files" section. The server must be stopped. */
export async function installBackup(
  dataDir: string,
  { file, zxid }: { readonly file: string; readonly zxid: string },
): Promise<void> {
  const versionDir = join(dataDir, "version-2");
  await rm(`${dataDir}-away`, { recursive: true, force: true });
  await rename(versionDir, `${dataDir}-away`);
  await mkdir(versionDir);
  await cp(file, join(versionDir, `snapshot.${zxid}`));
}
