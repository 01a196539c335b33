import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { RawClient } from "../../../test/harness/rawClient.ts";
import { Ensemble } from "../../harness/ensemble.ts";
import { createStandalone, type Server, type Settings } from "../../harness/server.ts";

/** The znode whose fate a case reports. */
export const path = "/acknowledged-write";

/** A row of the tables in docs/reliability.md. */
export interface Case {
  readonly title: string;
  /** True if only Zabra has the feature. */
  readonly isZabraOnly?: boolean;
  /** A command without which the case is skipped. */
  readonly tool?: string;
  /** Resolves to the text of the table's cell. */
  run(stage: Stage): Promise<string>;
}

/** Creates the servers of one case, all of one kind and with default settings, and stops them afterward. */
export class Stage {
  readonly kind: string;
  readonly dir: string;
  readonly #servers: Server[] = [];

  constructor(kind: string, parentDir: string) {
    this.kind = kind;
    this.dir = mkdtempSync(join(parentDir, `${kind}-`));
  }

  async createStandalone(settings: Settings = {}, command?: readonly string[]): Promise<Server> {
    const dir = mkdtempSync(join(this.dir, "server-"));
    const server = await createStandalone(this.kind, { dir, profile: "plain", settings, command });
    this.#servers.push(server);
    return server;
  }

  async createEnsemble(size = 3): Promise<Ensemble> {
    const dir = mkdtempSync(join(this.dir, "ensemble-"));
    const ensemble = await Ensemble.create(Array<string>(size).fill(this.kind), { dir, profile: "plain" });
    this.#servers.push(...ensemble.members);
    return ensemble;
  }

  /** Starts three members that all have the write. */
  async startEnsemble(): Promise<Ensemble> {
    const ensemble = await this.createEnsemble();
    await ensemble.start();
    await write(ensemble.members[0]);
    for (const member of ensemble.members) await hasZnode(member);
    return ensemble;
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill()));
  }
}

export async function write(server: Server, znodePath = path): Promise<void> {
  const client = await RawClient.openSession(server.port, 10_000);
  await client.create(znodePath);
  await client.closeSession();
}

export async function hasZnode(server: Server, znodePath = path): Promise<boolean> {
  const client = await RawClient.openSession(server.port, 10_000);
  await client.sync();
  const exists = await client.exists(znodePath);
  await client.closeSession();
  return exists;
}

export function deleteLogs({ dataDir }: Server): void {
  const dir = join(dataDir, "version-2");
  for (const name of readdirSync(dir)) if (name.startsWith("log.")) rmSync(join(dir, name));
}

/** Returns whether a snapshot or log in this data directory has the write. */
function storesWrite(dataDir: string): boolean {
  const dir = join(dataDir, "version-2");
  return existsSync(dir) && readdirSync(dir).some((name) => readFileSync(join(dir, name)).includes(path));
}

/** Runs a standalone server with a member's directory and port. */
export function configureStandalone(member: Ensemble["members"][number]): void {
  member.configure({}, []);
}

/** Launches the servers. Resolves once each serves, has exited, or has logged that it waits for an operator. */
export async function launch(...servers: readonly Server[]): Promise<void> {
  const logLengths = servers.map((server) => server.readLog().length);
  await Promise.all(servers.map((server) => server.launch()));
  for (const [i, server] of servers.entries()) {
    const isWaiting = (): boolean =>
      /another history|so it does not vote|second leader/.test(server.readLog().slice(logLengths[i]));
    await server
      .waitUntil(async () => isWaiting() || (await isServing(server)))
      .catch((error: unknown) => {
        if (server.process.isRunning) throw error;
      });
  }
}

async function isServing(server: Server): Promise<boolean> {
  return !["looking", "unreachable"].includes(await server.getMode());
}

/** Describes what has become of the write on a server that has been launched. */
export async function describeOutcome(server: Server): Promise<string> {
  if (!server.process.isRunning) return "Does not start";
  if (!(await isServing(server))) return storesWrite(server.dataDir) ? "Stays out with its data" : "Waits";
  if (await hasZnode(server)) return "Keeps the write";
  const copyNames = readdirSync(server.dataDir).filter((name) => name.startsWith("before-sync-"));
  const hasCopy = copyNames.some((name) => storesWrite(join(server.dataDir, name)));
  return hasCopy ? "Warns, and keeps a copy" : "**Loses the write**";
}

/** Launches a server, and describes what has become of the write. */
export async function launchAndDescribe(server: Server): Promise<string> {
  await launch(server);
  return describeOutcome(server);
}
