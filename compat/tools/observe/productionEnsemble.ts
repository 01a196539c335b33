import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { allocatePort, type Settings } from "../../harness/server.ts";
import { populateTree } from "./clients.ts";
import { addCleanup, assertTrue, createTempDir, getRunDir } from "./harness.ts";

/**
 * Hostname used in the member list. The ZooKeeper servers resolve it to 127.0.0.1, and all other processes
 * resolve it to the address set by `setMemberHostAddress`.
 */
export const memberHostname = "members";

/** Options for a three-member ensemble. */
export interface ProductionOptions {
  /** The implementation, in the same format as for `Member`: `apache`, `apache-3.4.14` or `zabra`. */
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

const probePorts = new WeakMap<Member, number>();

/** Queries the probe in a ZooKeeper member. */
export async function probeLeader(member: Member, command: "look" | "tidy" = "look"): Promise<LeaderStats> {
  const response = await sendFourLetterCommand(probePorts.get(member) ?? 0, command);
  assertTrue(
    /^\d+ \d+ \d+ \d+$/.test(response),
    `unexpected response from the probe of server ${member.sid}: "${response}"`,
  );
  const [observerCount, queuedPackets, queuedBytes, heapBytes] = response.split(" ").map(Number);
  return { observerCount, queuedPackets, queuedBytes, heapBytes };
}

let sharedEnsemble: { readonly optionsJson: string; readonly production: ProductionEnsemble } | null = null;

/** The observed ensemble: three voters with the timing settings from ZooKeeper's sample configuration. */
export class ProductionEnsemble extends Ensemble {
  readonly kind: string;
  readonly #options: ProductionOptions;

  private constructor(options: ProductionOptions) {
    super({
      dir: createTempDir(options.kind),
      getHostname: (sid) => options.hosts?.[sid - 1] ?? memberHostname,
      hasAdminServer: options.adminServers !== undefined,
      settings: {
        tickTime: 2000,
        initLimit: 10,
        syncLimit: 5,
        snapCount: 100_000,
        preAllocSize: 4096,
        // Use the default whitelist of the ZooKeeper version under test.
        "4lw.commands.whitelist": options.kind.startsWith("apache-3.4") ? "*" : "srvr",
        ...options.settings,
      },
    });
    this.kind = options.kind;
    this.#options = options;
  }

  /** Stops any shared ensemble and starts an ensemble for the current check only. */
  static async startExclusive(options: ProductionOptions): Promise<ProductionEnsemble> {
    await ProductionEnsemble.stopShared();
    return ProductionEnsemble.startAdditional(options);
  }

  /** Starts an ensemble for the current check only, and leaves any shared ensemble running. */
  static async startAdditional(options: ProductionOptions): Promise<ProductionEnsemble> {
    const ensemble = new ProductionEnsemble(options);
    addCleanup(() => ensemble.kill());
    await ensemble.#bootstrap();
    return ensemble;
  }

  /**
   * Returns the shared ensemble, which consecutive checks reuse. Starts a new ensemble if the options have
   * changed.
   */
  static async getShared(options: ProductionOptions): Promise<ProductionEnsemble> {
    if (sharedEnsemble?.optionsJson === JSON.stringify(options)) return sharedEnsemble.production;
    await ProductionEnsemble.stopShared();
    const ensemble = new ProductionEnsemble(options);
    sharedEnsemble = { optionsJson: JSON.stringify(options), production: ensemble };
    await ensemble.#bootstrap();
    return ensemble;
  }

  static async stopShared(): Promise<void> {
    await sharedEnsemble?.production.kill();
    sharedEnsemble = null;
  }

  get isLegacy(): boolean {
    return this.kind.startsWith("apache-3.4");
  }

  get adminServers(): string {
    return this.members.map(({ adminUrl }) => adminUrl).join();
  }

  async #bootstrap(): Promise<void> {
    for (const sid of [1, 2, 3]) this.members.push(await this.createMember(sid, this.kind));
    for (const member of this.members) await this.configure(member);
    await this.start();
    if (this.#options.znodeCount !== undefined)
      await populateTree((await this.waitForLeader()).port, this.#options.znodeCount);
  }

  /** Writes a new zoo.cfg for `member` that lists `members`. The file takes effect at the next launch. */
  async configure(member: Member, members: readonly Member[] = this.members): Promise<void> {
    const { props = [], adminServers } = this.#options;
    const defaultAdminSettings = { "admin.serverAddress": member.hostname, "admin.serverPort": 8080 };
    member.configure(adminServers === "default" ? defaultAdminSettings : {}, members);
    const probePort = await allocatePort();
    probePorts.set(member, probePort);
    member.props = member.kind === "zabra" ? props : [...props, ...createProbeJvmArgs(probePort)];
  }

  /** Wipes all data and restarts the ensemble at the same addresses. */
  async rebuild(): Promise<void> {
    await this.kill();
    for (const member of this.members) member.wipe();
    await this.start();
  }

  /** Kills the leader and restarts it once a new leader has been elected. */
  async forceElection(): Promise<void> {
    const leader = await this.waitForLeader();
    await leader.kill();
    await this.waitForLeader();
    await leader.launch();
    await this.waitUntilServing();
  }

  /**
   * Returns the number of snapshots that the members have started sending to any learner, according to their
   * logs.
   */
  countSnapshotsSent(): number {
    const logs = this.members.map((member) => member.readLog()).join("");
    return logs.match(/Sending snapshot last zxid|; sending SNAP/g)?.length ?? 0;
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
