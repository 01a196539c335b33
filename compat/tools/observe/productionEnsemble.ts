import { execFileSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { EnsembleMember } from "../../faults/ensemble/members.ts";
import { populateTree } from "./clients.ts";
import { addCleanup, assertTrue, createTempDir, getRunDir, waitUntil } from "./harness.ts";

export type Settings = Readonly<Record<string, string>>;

/**
 * Hostname used in the member list. The ZooKeeper servers resolve it to 127.0.0.1, and all other processes
 * resolve it to the address set by `setMemberHostAddress`.
 */
export const memberHostname = "members";

/** Options for a three-member ensemble. */
export interface EnsembleOptions {
  /** The implementation, in the same format as for `EnsembleMember`: `apache`, `apache-3.4.14` or `zabra`. */
  readonly kind: string;
  readonly settings?: Settings;
  readonly props?: readonly string[];
  /** Each member's host in the member list. Defaults to `memberHostname`. */
  readonly hosts?: readonly string[];
  /**
   * Enables the AdminServers. With `perMember`, each AdminServer has its own port. With `default`, each
   * listens on port 8080 of its host.
   */
  readonly adminServers?: "perMember" | "default";
  /** Number of 1 KB znodes to create at startup. */
  readonly znodeCount?: number;
}

/** The values reported by `LeaderProbe.java`. */
export interface LeaderStats {
  readonly observerCount: number;
  readonly queuedPackets: number;
  readonly queuedBytes: number;
  readonly heapBytes: number;
}

/** An ensemble member with its quorum, election, admin and probe ports. */
export class Member extends EnsembleMember {
  host = memberHostname;
  quorumPort = 0;
  electionPort = 0;
  adminPort = 0;
  probePort = 0;

  static async create(parentDir: string, sid: number, kind: string, host = memberHostname): Promise<Member> {
    const member = new Member(parentDir, sid, kind);
    member.host = host;
    for (const name of ["port", "quorumPort", "electionPort", "adminPort", "probePort"] as const)
      member[name] = await findFreePort();
    return member;
  }

  get dataDir(): string {
    return join(this.dir, "data");
  }

  /** The value of the member's `server.N` setting in a static config. */
  get serverSpec(): string {
    return `${this.host}:${this.quorumPort}:${this.electionPort}`;
  }

  /** Returns the member's server line for a reconfiguration. */
  formatJoiningLine(role = "participant"): string {
    return `server.${this.sid}=${this.serverSpec}:${role};127.0.0.1:${this.port}`;
  }

  /** Returns the zxid of the last transaction that the member has applied. */
  async getZxid(): Promise<bigint> {
    return fetchZxid(this.port);
  }

  async probe(command: "look" | "tidy" = "look"): Promise<LeaderStats> {
    const response = await sendFourLetterCommand(this.probePort, command);
    assertTrue(
      /^\d+ \d+ \d+ \d+$/.test(response),
      `unexpected response from the probe of server ${this.sid}: "${response}"`,
    );
    const [observerCount, queuedPackets, queuedBytes, heapBytes] = response.split(" ").map(Number);
    return { observerCount, queuedPackets, queuedBytes, heapBytes };
  }
}

let sharedEnsemble: { readonly optionsJson: string; readonly production: ProductionEnsemble } | null = null;

/** The observed ensemble: three voters with the timing settings from ZooKeeper's sample configuration. */
export class ProductionEnsemble {
  readonly options: EnsembleOptions;
  readonly dir: string;
  readonly members: Member[] = [];

  private constructor(options: EnsembleOptions) {
    this.options = options;
    this.dir = createTempDir(options.kind);
  }

  /** Stops any shared ensemble and starts an ensemble for the current check only. */
  static async startExclusive(options: EnsembleOptions): Promise<ProductionEnsemble> {
    await ProductionEnsemble.stopShared();
    return ProductionEnsemble.startAdditional(options);
  }

  /** Starts an ensemble for the current check only, and leaves any shared ensemble running. */
  static async startAdditional(options: EnsembleOptions): Promise<ProductionEnsemble> {
    const ensemble = new ProductionEnsemble(options);
    addCleanup(() => ensemble.kill());
    await ensemble.#start();
    return ensemble;
  }

  /**
   * Returns the shared ensemble, which consecutive checks reuse. Starts a new ensemble if the options have
   * changed.
   */
  static async getShared(options: EnsembleOptions): Promise<ProductionEnsemble> {
    if (sharedEnsemble?.optionsJson === JSON.stringify(options)) return sharedEnsemble.production;
    await ProductionEnsemble.stopShared();
    const ensemble = new ProductionEnsemble(options);
    sharedEnsemble = { optionsJson: JSON.stringify(options), production: ensemble };
    await ensemble.#start();
    return ensemble;
  }

  static async stopShared(): Promise<void> {
    await sharedEnsemble?.production.kill();
    sharedEnsemble = null;
  }

  get isLegacy(): boolean {
    return this.options.kind.startsWith("apache-3.4");
  }

  /** Returns the client addresses as a connect string. */
  getConnectString(host = "127.0.0.1"): string {
    return this.members.map(({ port }) => `${host}:${port}`).join();
  }

  get adminServers(): string {
    return this.members.map(({ adminPort }) => `http://127.0.0.1:${adminPort}`).join();
  }

  async #start(): Promise<void> {
    for (const sid of [1, 2, 3])
      this.members.push(await Member.create(this.dir, sid, this.options.kind, this.options.hosts?.[sid - 1]));
    for (const member of this.members) await this.configure(member);
    for (const member of this.members) await member.launch();
    await this.waitUntilServing();
    if (this.options.znodeCount !== undefined)
      await populateTree((await this.waitForLeader()).port, this.options.znodeCount);
  }

  /** Writes a new zoo.cfg for `member` that lists `members`. The file takes effect at the next launch. */
  async configure(member: Member, members: readonly Member[] = this.members): Promise<void> {
    const { settings, props = [], adminServers } = this.options;
    const isDynamic = settings?.["reconfigEnabled"] === "true";
    const hasDefaultAdminPort = adminServers === "default";
    rmSync(join(member.dir, "zoo.cfg"), { force: true });
    await member.prepare({
      tickTime: "2000",
      initLimit: "10",
      syncLimit: "5",
      snapCount: "100000",
      preAllocSize: "4096",
      // Use the default whitelist of the ZooKeeper version under test.
      "4lw.commands.whitelist": this.isLegacy ? "*" : "srvr",
      "admin.enableServer": String(adminServers !== undefined),
      "admin.serverAddress": hasDefaultAdminPort ? member.host : "127.0.0.1",
      "admin.serverPort": String(hasDefaultAdminPort ? 8080 : member.adminPort),
      ...Object.fromEntries(
        members.map((peer) =>
          isDynamic ? peer.formatJoiningLine().split("=") : [`server.${peer.sid}`, peer.serverSpec],
        ),
      ),
      ...settings,
    });
    // Pass the version through the environment, because `EnsembleMember` splits `kind` at hyphens and would
    // drop "-beta".
    if (member.kind.endsWith("-beta"))
      member.prefix = ["env", member.kind.replace("apache-", "APACHE_VERSION=")];
    member.props = member.kind === "zabra" ? props : [...props, ...createProbeJvmArgs(member.probePort)];
  }

  async waitUntilServing(): Promise<void> {
    await Promise.all(this.members.map((member) => member.waitUntilServing()));
  }

  async waitForLeader(): Promise<Member> {
    return this.#waitForMode("leader");
  }

  async waitForFollower(): Promise<Member> {
    return this.#waitForMode("follower");
  }

  async #waitForMode(mode: string): Promise<Member> {
    return waitUntil(`a ${mode}`, async () => {
      for (const member of this.members) if ((await member.getMode()) === mode) return member;
      return false;
    });
  }

  /** Wipes all data and restarts the ensemble at the same addresses. */
  async rebuild(): Promise<void> {
    await this.kill();
    for (const member of this.members) {
      rmSync(join(member.dataDir, "version-2"), { recursive: true });
      await member.launch();
    }
    await this.waitUntilServing();
  }

  /** Kills the leader and restarts it once a new leader has been elected. */
  async forceElection(): Promise<void> {
    const leader = await this.waitForLeader();
    await leader.server?.kill();
    await this.waitForLeader();
    await leader.launch();
    await this.waitUntilServing();
  }

  /**
   * Returns the number of snapshots that the members have started sending to any learner, according to their
   * logs.
   */
  countSnapshotsSent(): number {
    const logs = this.members.map(({ server }) => server?.readLog() ?? "").join("");
    return logs.match(/Sending snapshot last zxid|; sending SNAP/g)?.length ?? 0;
  }

  async kill(): Promise<void> {
    for (const member of this.members) await member.server?.kill();
  }
}

export async function fetchZxid(port: number): Promise<bigint> {
  const response = await sendFourLetterCommand(port, "srvr").catch(() => "");
  return BigInt(/^Zxid: (\S+)$/m.exec(response)?.[1] ?? -1);
}

function formatHostsFile(address: string): string {
  return `127.0.0.1 localhost ${hostname()}\n${address} ${memberHostname}\n`;
}

/** Points the members' hostname at `address` by changing /etc/hosts within this run's mount namespace. */
export function setMemberHostAddress(address: string): void {
  const file = join(getRunDir(), "hosts");
  const isMounted = existsSync(file);
  writeFileSync(file, formatHostsFile(address));
  if (!isMounted) execFileSync("mount", ["--bind", file, "/etc/hosts"]);
}

/** Returns JVM arguments that load the probe agent and use a separate hosts file. */
function createProbeJvmArgs(probePort: number): string[] {
  const cwd = getRunDir();
  if (!existsSync(join(cwd, "probe.jar"))) {
    writeFileSync(join(cwd, "java-hosts"), formatHostsFile("127.0.0.1"));
    writeFileSync(join(cwd, "manifest"), "Premain-Class: LeaderProbe\n");
    execFileSync("javac", ["-d", cwd, fileURLToPath(new URL("LeaderProbe.java", import.meta.url))]);
    execFileSync("jar", ["cfm", "probe.jar", "manifest", "LeaderProbe.class"], { cwd });
  }
  // A full GC must leave no garbage behind, so that heap sizes after two collections are comparable.
  return [
    "-XX:MarkSweepDeadRatio=0",
    `-javaagent:${cwd}/probe.jar=${probePort}`,
    `-Djdk.net.hosts.file=${cwd}/java-hosts`,
  ];
}
