/*
 * Curator and kazoo clients, in one process per library. The arguments of each process are the mean interval
 * between a client's steps, and "<name> <activity> <timeout> <servers>" for each client. A client prints
 * "<name> <session ID> <start> <end>" after each successful step. Times are in ms on the monotonic clock. An
 * idle client sends only pings, and its step succeeds if it is connected. A client prints "<name>
 * disconnected" whenever its library reports a suspended connection or a lost session.
 */
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { openSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { waitFor } from "../../../../test/harness/poll.ts";
import { RawClient, requests } from "../../../../test/harness/rawClient.ts";
import { dumpTree } from "../../../harness/dumpTree.ts";
import { repoRoot } from "../../../harness/paths.ts";
import type { Load } from "../faults/fault.ts";
import type { Machine } from "../machines/machine.ts";
import { defaultTimeoutMs, waitUntil } from "../timeouts.ts";

const stepIntervalMs = 500;
export const timeoutsSeconds = [4, 6, 10, 30];
const activities = ["idle", "reading", "writing"] as const;
const roles = ["leader", "follower", "other"];
/** Curator gives up a suspended session, which hides whether the server has expired the session too. */
const plainWritersPerMember = 3;
const plainTimeoutsSeconds = [4, 30];

/** The command that starts each library's process. */
export type ClientCommands = Readonly<Record<string, readonly string[]>>;

/** The longest intervals without a successful request. */
export interface Outages {
  /** No client could write. */
  readonly writeMs: number;
  /** No client could read. */
  readonly readMs: number;
  /** The outage of each reading or writing client. */
  readonly clients: readonly { readonly name: string; readonly ms: number }[];
}

interface Client {
  readonly name: string;
  readonly activity: (typeof activities)[number];
  readonly steps: { readonly sessionId: bigint; readonly startMs: number; readonly endMs: number }[];
}

const getTimeMs = (): number => Number(process.hrtime.bigint() / 1_000_000n);

/** Installs the libraries and compiles the Java program into `dir`. Call this outside a row's namespaces. */
export function prepareClients(dir: string): ClientCommands {
  const resolvePath = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
  const runScript = (name: string, ...args: string[]): string =>
    execFileSync(join(repoRoot, "compat/clients", name), args, { encoding: "utf8" }).trim();
  const jarDir = runScript("curator/suite", "--jars");
  if (jarDir.startsWith("skipped")) throw new Error(`Curator is unavailable (${jarDir})`);
  const classPath = ["-cp", `${jarDir}/*:${dir}`];
  execFileSync("javac", [...classPath, "-nowarn", "-d", dir, resolvePath("CuratorClients.java")]);
  const jvmFlags = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"];
  // The empty hosts file keeps DNS faults away from the clients' reverse lookups.
  const props = ["-Dzookeeper.sasl.client=false", "-Djdk.net.hosts.file=/dev/null"];
  return {
    curator: ["java", ...jvmFlags, ...props, ...classPath, "CuratorClients"],
    kazoo: [join(runScript("python/environment"), "bin/python"), resolvePath("kazooClients.py")],
  };
}

/** One client for each library, timeout, activity and member. Each client owns an ephemeral znode. */
export class RealClients implements Load {
  readonly #clients: Client[] = [];
  readonly #processes: ChildProcess[] = [];
  readonly #disconnectedNames = new Set<string>();
  #startMs = 0;

  /** `members` are the leader, the follower that faults affect, and the other follower. */
  async start(commands: ClientCommands, members: readonly Machine[], logDir: string): Promise<void> {
    const session = await RawClient.openSession(members[0].port, 30_000);
    for (const path of ["/register", "/entries", "/owners"]) await session.call(requests.create(path));
    await session.call(requests.closeSession());
    session.close();
    for (const [library, [command, ...args]] of Object.entries(commands)) {
      const child = spawn(command, [...args, String(stepIntervalMs), ...this.#addClients(library, members)], {
        stdio: ["ignore", "pipe", openSync(join(logDir, `${library}.log`), "w")],
      });
      if (child.stdout !== null) createInterface(child.stdout).on("line", (line) => this.#handleLine(line));
      this.#processes.push(child);
    }
    await this.waitForProgress();
    for (const { steps } of this.#clients) steps.splice(0, steps.length - 1);
    this.#disconnectedNames.clear();
    this.#startMs = getTimeMs();
  }

  /** Registers a library's clients and returns their arguments. */
  #addClients(library: string, members: readonly Machine[]): string[] {
    const addresses = members.map(({ host, port }) => `${host}:${port}`);
    const profiles = timeoutsSeconds.flatMap((seconds) =>
      activities.map((activity) => ({ prefix: library, seconds, activity })),
    );
    if (library === "curator")
      for (const seconds of plainTimeoutsSeconds)
        for (let i = 1; i <= plainWritersPerMember; i++)
          profiles.push({ prefix: `java${i}`, seconds, activity: "writing" });
    return profiles.flatMap(({ prefix, seconds, activity }) =>
      roles.map((role, i) => {
        const name = `${prefix}-${seconds}s-${activity}-${role}`;
        const servers = [...addresses.slice(i), ...addresses.slice(0, i)].join();
        this.#clients.push({ name, activity, steps: [] });
        return `${name} ${activity} ${seconds * 1000} ${servers}`;
      }),
    );
  }

  #handleLine(line: string): void {
    const [name, sessionId, startMs, endMs] = line.split(" ");
    if (line === `${name} disconnected`) return void this.#disconnectedNames.add(name);
    const step = { sessionId: BigInt(sessionId), startMs: Number(startMs), endMs: Number(endMs) };
    this.#clients.find((client) => client.name === name)?.steps.push(step);
  }

  #select(...selectedActivities: Client["activity"][]): Client[] {
    return this.#clients.filter(({ activity }) => selectedActivities.includes(activity));
  }

  async waitForNextWrite(): Promise<void> {
    const nowMs = getTimeMs();
    await waitUntil("a write is acknowledged", () =>
      this.#select("writing").some((client) => hasStepAfter(client, nowMs)),
    );
  }

  async waitForProgress(): Promise<void> {
    const nowMs = getTimeMs();
    const listWaitingClients = (): string[] =>
      this.#clients.filter((client) => !hasStepAfter(client, nowMs)).map(({ name }) => name);
    await waitFor(
      () => `these clients make progress: ${listWaitingClients().join(", ")}`,
      () => listWaitingClients().length === 0,
      { timeoutMs: defaultTimeoutMs, intervalMs: 100 },
    );
  }

  /** Returns the clients whose library has reported at least one disconnect. */
  listDisconnectedClients(): string[] {
    return [...this.#disconnectedNames];
  }

  /** Returns the clients that have given up their first session, or whose ephemeral znode was deleted. */
  async listLostSessions({ port }: Machine): Promise<string[]> {
    const { nodes } = await dumpTree(port, "/owners");
    const ownerIds = new Set([...nodes.values()].map(({ ephemeralOwner }) => ephemeralOwner));
    return this.#clients
      .filter(
        ({ steps }) => steps.at(-1)?.sessionId !== steps[0].sessionId || !ownerIds.has(steps[0].sessionId),
      )
      .map(({ name }) => name);
  }

  /** Call this after `waitForProgress`, which ends every outage. */
  measureOutages(): Outages {
    const measure = (clients: readonly Client[]): number =>
      clients
        .flatMap(({ steps }) => steps.map(({ endMs }) => Math.max(endMs, this.#startMs)))
        .sort((a, b) => a - b)
        .reduce((longestMs, ms, i, times) => Math.max(longestMs, ms - (times[i - 1] ?? ms)), 0);
    return {
      writeMs: measure(this.#select("writing")),
      readMs: measure(this.#select("reading")),
      clients: this.#select("reading", "writing").map((client) => ({
        name: client.name,
        ms: measure([client]),
      })),
    };
  }

  kill(): void {
    for (const child of this.#processes) child.kill("SIGKILL");
  }
}

function hasStepAfter({ steps }: Client, timeMs: number): boolean {
  return (steps.at(-1)?.startMs ?? 0) > timeMs;
}
