/* Writes and reads the files in data/, and compares servers with the recorded state. */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { assertMatches, release5, release6, type Json, type Release } from "./checks.ts";
import { checkoutDir, run, workDir, writeFile } from "./processes.ts";
import { connectAsSuperuser, superCredentials } from "./servers.ts";
import { WireClient, type Session, type Tree } from "./wireClient.ts";

export function readStoredText(path: string): string {
  return readFileSync(`data/${path}`, "utf8");
}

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
  return JSON.parse(readStoredText(`${name}.json`), (key, value) => {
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

/** Space-separated names by group, such as metric names by type. */
export type NameGroups = Record<string, string>;

export interface Reference {
  settings: NameGroups;
  aliases: Record<string, string>;
  options: NameGroups;
  commands: NameGroups;
  metrics: NameGroups;
  exports: Record<string, { values: string; types: string; members: NameGroups }>;
  chart: NameGroups;
  alerts: NameGroups;
  /** The setting behind each variable of another image, by image. Release 5 has none. */
  imageVariables?: Record<string, Record<string, string>>;
}

/** Returns the names that a release documented in docs/reference. */
export function readReference({ name }: Release): Reference {
  return JSON.parse(readStoredText(`${name}/reference.json`));
}

export const documentedReleases = [release5, release6].map((release) => ({
  release,
  reference: readReference(release),
}));

export function splitNames(list: string): string[] {
  return list.split(" ").filter(Boolean);
}

export function flattenGroups(groups: NameGroups): [name: string, group: string][] {
  return Object.entries(groups).flatMap(([group, list]) =>
    splitNames(list).map((name): [string, string] => [name, group]),
  );
}
