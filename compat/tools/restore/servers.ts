import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { RawClient } from "../../../test/harness/rawClient.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { startStandalone, type Server, type ServerOptions, type Settings } from "../../harness/server.ts";

/** Arbitrary credentials. Any user may restore, because the ACL on `/` grants all permissions to everyone. */
const authHeaders = { Authorization: "digest operator:secret" };
/** Directory for all files written by a run. It is deleted when the run ends. */
export const runDir = mkdtempSync(join(tmpdir(), "zabra-restore-"));

/** Creates znodes using a new session. */
export async function createNodes(clientPort: number, ...paths: readonly string[]): Promise<void> {
  const client = await RawClient.openSession(clientPort);
  for (const path of paths) {
    await client.create(path);
  }
  client.close();
}

/**
 * Syncs the server with its leader, then asserts that each path in `expected` exists (true) or is absent
 * (false).
 */
export async function expectNodes(
  clientPort: number,
  expected: Readonly<Record<string, boolean>>,
): Promise<void> {
  const client = await RawClient.openSession(clientPort);
  await client.sync();
  for (const [path, shouldExist] of Object.entries(expected)) {
    if ((await client.exists(path)) !== shouldExist)
      throw new Error(`${path} ${shouldExist ? "is missing" : "unexpectedly exists"}`);
  }
  client.close();
}

/** Standalone servers started by the current check. */
export const startedServers: Server[] = [];

function getOptions(name: string, settings: Settings): ServerOptions {
  return {
    dir: resolve(runDir, name),
    hasAdminServer: true,
    settings: { "admin.rateLimiterIntervalInMS": 0, ...settings },
  };
}

/** Starts a standalone server with an AdminServer. `dir` is relative to `runDir`, and may already have data. */
export async function startServer(kind: string, dir: string, settings: Settings = {}): Promise<Server> {
  const server = await startStandalone(kind, getOptions(dir, settings));
  startedServers.push(server);
  return server;
}

/** Creates an ensemble with an AdminServer on each member. The fourth member, if any, is an observer. */
export function createEnsemble(
  name: string,
  kinds: readonly string[],
  settings: Settings = {},
): Promise<Ensemble> {
  return Ensemble.create(kinds, { ...getOptions(name, settings), observerIds: [4] });
}

/** Runs the `snapshot` admin command and returns the snapshot. */
export async function takeSnapshot(adminUrl: string): Promise<Uint8Array<ArrayBuffer>> {
  const response = await fetch(`${adminUrl}/commands/snapshot?streaming=true`, { headers: authHeaders });
  if (!response.ok) throw new Error(`snapshot: ${response.status} ${await response.text()}`);
  const content = new Uint8Array(await response.arrayBuffer());
  if (Number(response.headers.get("snapshot_size")) !== content.length)
    throw new Error("the snapshot_size header does not match the body length");
  return content;
}

/** Runs the `restore` admin command and returns the response, whether or not it succeeded. */
export async function postRestore(adminUrl: string, body: Uint8Array<ArrayBuffer>): Promise<Response> {
  const headers = { ...authHeaders, "Content-Type": "application/octet-stream" };
  return fetch(`${adminUrl}/commands/restore?ensemble=true`, { method: "POST", headers, body });
}

/** Like `postRestore`, but throws unless the restore succeeds. */
export async function restore(adminUrl: string, body: Uint8Array<ArrayBuffer>): Promise<void> {
  const response = await postRestore(adminUrl, body);
  const responseBody = await response.text();
  if (!response.ok || !/"last_zxid"/.test(responseBody))
    throw new Error(`restore: ${response.status} ${responseBody}`);
}

export async function expectNodesOnAll(
  { members }: Ensemble,
  expected: Readonly<Record<string, boolean>>,
): Promise<void> {
  for (const { port } of members) await expectNodes(port, expected);
}
