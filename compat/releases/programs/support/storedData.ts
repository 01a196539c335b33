/* Writes and reads the files in data/, and compares servers with the recorded state. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { assertMatches, type Json } from "./checks.ts";
import { checkoutDir, run, workDir, writeFile } from "./processes.ts";
import { connectAsSuperuser, superCredentials } from "./servers.ts";
import { WireClient, type Session, type Tree } from "./wireClient.ts";

/** Writes entries of the working directory to `<path>.tgz`, and what clients saw to `<path>.json`. */
export async function createArchive(path: string, entries: readonly string[], state: object): Promise<void> {
  const search = await run(["-rlF", "-e", workDir, "-e", checkoutDir, ...entries], { command: ["grep"] });
  assertMatches(search.lines, [], "files that contain local paths");
  execFileSync("tar", ["-C", workDir, "--owner=0", "--group=0", "-czf", `${path}.tgz`, ...entries]);
  writeFile(`${path}.json`, `${JSON.stringify(state, null, 1)}\n`);
}

/** Extracts `<name>.tgz` and returns the target directory. */
export function extractArchive(name: string, directory = workDir): string {
  mkdirSync(directory, { recursive: true });
  execFileSync("tar", ["--no-same-owner", "-xzf", `data/${name}.tgz`, "-C", directory]);
  return directory;
}

/** Reads `<name>.json`, the trees and sessions that a client saw before the archive was created. */
export function readRecordedState(name: string): Json {
  return JSON.parse(readFileSync(`data/${name}.json`, "utf8"), (key, value) => {
    // As in ZooKeeper, every startup rewrites the configuration znode.
    if (key === "/zookeeper/config") delete value.stat.mtime;
    return value;
  });
}

export async function readServerTree(port: number, credentials = superCredentials): Promise<Tree> {
  const client = await WireClient.connect(port);
  await client.auth("digest", credentials);
  const tree = await client.tree();
  await client.close();
  return tree;
}

/** Asserts that a server has exactly the recorded znodes. */
export async function assertTree(port: number, expected: Tree): Promise<void> {
  const client = await connectAsSuperuser(port);
  const actual = await client.tree();
  await client.close();
  assertMatches(actual, expected, "tree");
  assertMatches(
    Object.keys(actual).filter((path) => !(path in expected)),
    [],
    "unexpected znodes",
  );
}

/** Asserts that a recorded session can be resumed and still owns its ephemeral znodes. */
export async function assertSession(
  port: number,
  session: Session & { ephemerals: string[] },
): Promise<void> {
  const client = await WireClient.connect(port, { session, timeoutMs: 600_000 });
  assertMatches([client.session.id, await client.ephemerals()], [session.id, session.ephemerals]);
  client.disconnect();
}
