import { execFileSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/support/freePorts.ts";
import { Place } from "../ensemble/members.ts";
import { askWord } from "../fourletter/rawClient.ts";
import { fill } from "./clients.ts";
import { afterwards, newFolder, require, runFolder, until } from "./scene.ts";

export type Keys = Readonly<Record<string, string>>;

/** The host in the list of members. Apache finds it at 127.0.0.1, everybody else where `leadNameTo` says. */
export const membersName = "members";

/** What an ensemble of three is like. */
export interface Form {
  /** As of a `Place`: `apache`, `apache-3.4.14`, `zabra`. */
  readonly kind: string;
  readonly keys?: Keys;
  readonly props?: readonly string[];
  /** Of each member, in the list. By default `membersName`. */
  readonly hosts?: readonly string[];
  /** `own`: each on a port of its own. `usual`: on port 8080 of its host. */
  readonly adminServers?: "own" | "usual";
  /** Znodes of 1 KB that it begins with. */
  readonly znodes?: number;
}

/** What `LeaderProbe.java` answers. */
export interface LeaderLook {
  readonly observers: number;
  readonly queuedPackets: number;
  readonly queuedBytes: number;
  readonly heapBytes: number;
}

/** A member with the ports that it has beside that for clients. */
export class Member extends Place {
  host = membersName;
  quorumPort = 0;
  electionPort = 0;
  adminPort = 0;
  probePort = 0;

  static async at(parent: string, sid: number, kind: string, host = membersName): Promise<Member> {
    const member = new Member(parent, sid, kind);
    member.host = host;
    for (const name of ["port", "quorumPort", "electionPort", "adminPort", "probePort"] as const)
      member[name] = await freePort();
    return member;
  }

  get dataDir(): string {
    return join(this.folder, "data");
  }

  /** What follows `server.N=` in a static list. */
  get line(): string {
    return `${this.host}:${this.quorumPort}:${this.electionPort}`;
  }

  /** Its line for a reconfiguration. */
  joining(role = "participant"): string {
    return `server.${this.sid}=${this.line}:${role};127.0.0.1:${this.port}`;
  }

  /** The last transaction that it has applied. */
  async zxid(): Promise<bigint> {
    return zxidAt(this.port);
  }

  async look(word: "look" | "tidy" = "look"): Promise<LeaderLook> {
    const answer = await askWord(this.probePort, word);
    require(/^\d+ \d+ \d+ \d+$/.test(answer), `the probe of server ${this.sid} answers "${answer}"`);
    const [observers, queuedPackets, queuedBytes, heapBytes] = answer.split(" ").map(Number);
    return { observers, queuedPackets, queuedBytes, heapBytes };
  }
}

let kept: { readonly form: string; readonly production: Production } | null = null;

/** The ensemble that is observed: three voters with the times of Apache's sample configuration. */
export class Production {
  readonly form: Form;
  readonly folder: string;
  readonly members: Member[] = [];

  private constructor(form: Form) {
    this.form = form;
    this.folder = newFolder(form.kind);
  }

  /** For the running check alone. */
  static async own(form: Form): Promise<Production> {
    await Production.dropShared();
    return Production.beside(form);
  }

  /** For the running check alone, and a shared one stays. */
  static async beside(form: Form): Promise<Production> {
    const production = new Production(form);
    afterwards(() => production.kill());
    await production.#start();
    return production;
  }

  /** Stays for the next check, if that asks for the same form. */
  static async shared(form: Form): Promise<Production> {
    if (kept?.form === JSON.stringify(form)) return kept.production;
    await Production.dropShared();
    const production = new Production(form);
    kept = { form: JSON.stringify(form), production };
    await production.#start();
    return production;
  }

  static async dropShared(): Promise<void> {
    await kept?.production.kill();
    kept = null;
  }

  get isOld(): boolean {
    return this.form.kind.startsWith("apache-3.4");
  }

  /** The client ports, as a user types them. */
  addresses(host = "127.0.0.1"): string {
    return this.members.map(({ port }) => `${host}:${port}`).join();
  }

  get adminServers(): string {
    return this.members.map(({ adminPort }) => `http://127.0.0.1:${adminPort}`).join();
  }

  async #start(): Promise<void> {
    for (const sid of [1, 2, 3])
      this.members.push(await Member.at(this.folder, sid, this.form.kind, this.form.hosts?.[sid - 1]));
    for (const member of this.members) await this.configure(member);
    for (const member of this.members) await member.launch();
    await this.serving();
    if (this.form.znodes !== undefined) await fill((await this.leader()).port, this.form.znodes);
  }

  /** Its next launch has a new zoo.cfg with these members. */
  async configure(member: Member, members: readonly Member[] = this.members): Promise<void> {
    const { keys, props = [], adminServers } = this.form;
    const isDynamic = keys?.["reconfigEnabled"] === "true";
    const isUsual = adminServers === "usual";
    rmSync(join(member.folder, "zoo.cfg"), { force: true });
    await member.prepare({
      tickTime: "2000",
      initLimit: "10",
      syncLimit: "5",
      snapCount: "100000",
      preAllocSize: "4096",
      // As each version has it by default.
      "4lw.commands.whitelist": this.isOld ? "*" : "srvr",
      "admin.enableServer": String(adminServers !== undefined),
      "admin.serverAddress": isUsual ? member.host : "127.0.0.1",
      "admin.serverPort": String(isUsual ? 8080 : member.adminPort),
      ...Object.fromEntries(
        members.map((one) => (isDynamic ? one.joining().split("=") : [`server.${one.sid}`, one.line])),
      ),
      ...keys,
    });
    // A place takes no version with a hyphen from its kind.
    if (member.kind.endsWith("-beta"))
      member.prefix = ["env", member.kind.replace("apache-", "APACHE_VERSION=")];
    member.props = member.kind === "zabra" ? props : [...props, ...javaWords(member.probePort)];
  }

  async serving(): Promise<void> {
    await Promise.all(this.members.map((member) => member.serving()));
  }

  async leader(): Promise<Member> {
    return this.#inMode("leader");
  }

  async follower(): Promise<Member> {
    return this.#inMode("follower");
  }

  async #inMode(mode: string): Promise<Member> {
    return until(`a ${mode}`, async () => {
      for (const member of this.members) if ((await member.mode()) === mode) return member;
      return false;
    });
  }

  /** Loses all data and begins anew, at the same addresses. */
  async rebuild(): Promise<void> {
    await this.kill();
    for (const member of this.members) {
      rmSync(join(member.dataDir, "version-2"), { recursive: true });
      await member.launch();
    }
    await this.serving();
  }

  /** Kills the leader, and starts it again when there is another one. */
  async elect(): Promise<void> {
    const leader = await this.leader();
    await leader.server?.kill();
    await this.leader();
    await leader.launch();
    await this.serving();
  }

  /** Snapshots that its members have begun to send to anybody, by their logs. */
  snapshotsSent(): number {
    const logs = this.members.map(({ server }) => server?.log() ?? "").join("");
    return logs.match(/Sending snapshot last zxid|and gets SNAP/g)?.length ?? 0;
  }

  async kill(): Promise<void> {
    for (const member of this.members) await member.server?.kill();
  }
}

export async function zxidAt(port: number): Promise<bigint> {
  const answer = await askWord(port, "srvr").catch(() => "");
  return BigInt(/^Zxid: (\S+)$/m.exec(answer)?.[1] ?? -1);
}

function hostsText(address: string): string {
  return `127.0.0.1 localhost ${hostname()}\n${address} ${membersName}\n`;
}

/** Changes /etc/hosts, as the mount namespace of this run sees it. */
export function leadNameTo(address: string): void {
  const file = join(runFolder(), "hosts");
  const isMounted = existsSync(file);
  writeFileSync(file, hostsText(address));
  if (!isMounted) execFileSync("mount", ["--bind", file, "/etc/hosts"]);
}

/** Gives a JVM the probe, and host names of its own. */
function javaWords(probePort: number): string[] {
  const cwd = runFolder();
  if (!existsSync(join(cwd, "probe.jar"))) {
    writeFileSync(join(cwd, "java-hosts"), hostsText("127.0.0.1"));
    writeFileSync(join(cwd, "manifest"), "Premain-Class: LeaderProbe\n");
    execFileSync("javac", ["-d", cwd, fileURLToPath(new URL("LeaderProbe.java", import.meta.url))]);
    execFileSync("jar", ["cfm", "probe.jar", "manifest", "LeaderProbe.class"], { cwd });
  }
  // A full collection is to leave no garbage, so that two of them can be compared.
  return [
    "-XX:MarkSweepDeadRatio=0",
    `-javaagent:${cwd}/probe.jar=${probePort}`,
    `-Djdk.net.hosts.file=${cwd}/java-hosts`,
  ];
}
