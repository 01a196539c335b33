import { mkdtempSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { encodeCreateBody, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { ManagedServer } from "../../faults/data-directories/managedServer.ts";
import { EnsembleMember } from "../../faults/ensemble/members.ts";

const createOpCode = 1;
const existsOpCode = 3;
const syncOpCode = 9;
/** Arbitrary credentials. Any user may restore, because the ACL on `/` grants all permissions to everyone. */
const authHeaders = { Authorization: "digest operator:secret" };
/** Directory for all files written by a run. It is deleted when the run ends. */
export const runDir = mkdtempSync(join(tmpdir(), "zabra-restore-"));
/**
 * The next port to assign, counting up from FIRST_PORT. If FIRST_PORT is unset, this is 0 and arbitrary free
 * ports are used.
 */
let nextPort = Number(process.env["FIRST_PORT"] ?? 0);

async function allocatePort(): Promise<number> {
  return nextPort === 0 ? findFreePort() : nextPort++;
}

/** Creates a directory with a `data` subdirectory. */
export async function createServerDir(name: string): Promise<string> {
  const dir = join(runDir, name);
  await mkdir(join(dir, "data"), { recursive: true });
  return dir;
}

/** Creates znodes using a new session. */
export async function createNodes(clientPort: number, ...paths: readonly string[]): Promise<void> {
  const client = await RawClient.open(clientPort);
  if (!(await client.connect())) throw new Error("failed to establish a session");
  for (const path of paths) {
    const { err } = await client.request(1, createOpCode, encodeCreateBody(path));
    if (err !== 0) throw new Error(`creating ${path} failed with error ${err}`);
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
  const client = await RawClient.open(clientPort);
  if (!(await client.connect())) throw new Error("failed to establish a session");
  await client.request(1, syncOpCode, encodeString("/"));
  for (const [path, shouldExist] of Object.entries(expected)) {
    const { err } = await client.request(2, existsOpCode, encodeString(path), Buffer.from([0]));
    if ((err === 0) !== shouldExist)
      throw new Error(`${path} ${err === 0 ? "unexpectedly exists" : "is missing"}`);
  }
  client.close();
}

/** Standalone servers started by the current check. */
export const startedServers: ManagedServer[] = [];

/** A running standalone server. */
export interface StandaloneServer {
  readonly server: ManagedServer;
  readonly dir: string;
  readonly adminUrl: string;
}

/** Starts a standalone server with its AdminServer enabled, in a directory that may already contain data. */
export async function startStandalone(
  kind: string,
  dir: string,
  extraSettings: Readonly<Record<string, string>> = {},
): Promise<StandaloneServer> {
  const adminPort = await allocatePort();
  const settings = {
    "admin.enableServer": "true",
    "admin.serverPort": String(adminPort),
    "admin.serverAddress": "127.0.0.1",
    "admin.rateLimiterIntervalInMS": "0",
    ...extraSettings,
  };
  const environment = { APACHE_ADMIN: "true" };
  const server = await ManagedServer.start(kind, dir, { settings, port: await allocatePort(), environment });
  startedServers.push(server);
  return { server, dir, adminUrl: `http://127.0.0.1:${adminPort}/commands` };
}

/** Runs the `snapshot` admin command and returns the snapshot. */
export async function takeSnapshot(adminUrl: string): Promise<Uint8Array<ArrayBuffer>> {
  const response = await fetch(`${adminUrl}/snapshot?streaming=true`, { headers: authHeaders });
  if (!response.ok) throw new Error(`snapshot: ${response.status} ${await response.text()}`);
  const content = new Uint8Array(await response.arrayBuffer());
  if (Number(response.headers.get("snapshot_size")) !== content.length)
    throw new Error("the snapshot_size header does not match the body length");
  return content;
}

/** Runs the `restore` admin command and returns the response, whether or not it succeeded. */
export async function postRestore(adminUrl: string, body: Uint8Array<ArrayBuffer>): Promise<Response> {
  const headers = { ...authHeaders, "Content-Type": "application/octet-stream" };
  return fetch(`${adminUrl}/restore?ensemble=true`, { method: "POST", headers, body });
}

/** Like `postRestore`, but throws unless the restore succeeds. */
export async function restore(adminUrl: string, body: Uint8Array<ArrayBuffer>): Promise<void> {
  const response = await postRestore(adminUrl, body);
  const responseBody = await response.text();
  if (!response.ok || !/"last_zxid"/.test(responseBody))
    throw new Error(`restore: ${response.status} ${responseBody}`);
}

/** An ensemble on a single machine, with an AdminServer on each member. */
export class Ensemble {
  readonly members: readonly EnsembleMember[];
  readonly #adminUrls = new Map<EnsembleMember, string>();
  readonly #extraSettings: Readonly<Record<string, string>>;
  readonly #observerIds: readonly number[];

  /** @param extraSettings Additional settings for every member. */
  constructor(
    name: string,
    kinds: readonly string[],
    extraSettings: Readonly<Record<string, string>> = {},
    observerIds: readonly number[] = [],
  ) {
    this.members = kinds.map((kind, i) => new EnsembleMember(join(runDir, name), i + 1, kind));
    this.#extraSettings = extraSettings;
    this.#observerIds = observerIds;
  }

  async prepare(): Promise<void> {
    const serverSettings: Record<string, string> = {};
    for (const { sid } of this.members) {
      const role = this.#observerIds.includes(sid) ? ":observer" : "";
      serverSettings[`server.${sid}`] = `127.0.0.1:${await allocatePort()}:${await allocatePort()}${role}`;
    }
    for (const member of this.members) {
      const adminPort = await allocatePort();
      member.port = await allocatePort();
      this.#adminUrls.set(member, `http://127.0.0.1:${adminPort}/commands`);
      await member.prepare({
        ...serverSettings,
        "admin.enableServer": "true",
        "admin.serverPort": String(adminPort),
        "admin.serverAddress": "127.0.0.1",
        "admin.rateLimiterIntervalInMS": "0",
        ...this.#extraSettings,
      });
    }
  }

  getAdminUrl(member: EnsembleMember): string {
    return this.#adminUrls.get(member) ?? "";
  }

  async start(targets = this.members): Promise<void> {
    for (const member of targets) await member.launch();
    await Promise.all(targets.map((member) => member.waitUntilServing()));
  }

  async stop(targets = this.members): Promise<void> {
    await Promise.all(targets.map(async (member) => member.server?.stop()));
  }

  async expectNodes(expected: Readonly<Record<string, boolean>>): Promise<void> {
    for (const member of this.members) await expectNodes(member.port, expected);
  }

  async findLeader(): Promise<EnsembleMember> {
    for (const member of this.members) if ((await member.getMode()) === "leader") return member;
    throw new Error("the ensemble has no leader");
  }
}
