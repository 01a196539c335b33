import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { freePort } from "../../test/support/freePorts.ts";
import { Launched } from "../folders/launched.ts";
import { Observer } from "./observer.ts";
import { Production } from "./production.ts";
import { Relay, relayHost } from "./relay.ts";
import { afterwards, newFolder, require, requireEqual, tell, type Check } from "./scene.ts";

/**
 * Asserts that the command exits with code 1, prints a one-line error that matches every pattern in `says`,
 * and leaves no processes behind.
 */
export async function requireRefusal(observer: Observer, says: readonly RegExp[]): Promise<void> {
  require((await observer.ended()) === 1, `the exit code is not 1\n     ${observer.story}`);
  const sentence = observer.stderr.trim();
  tell(sentence);
  require(!sentence.includes("\n"), "standard error has more than one line");
  for (const words of says) require(words.test(sentence), `the sentence lacks ${words}`);
  requireEqual(observer.processes(), [], "processes that are left");
}

/**
 * Starts a new observer and applies `requireRefusal`. Also asserts that stdout is empty and no directory is
 * left behind.
 */
export async function refuses(
  addresses: string,
  says: readonly RegExp[],
  words: readonly string[] = [],
): Promise<void> {
  const observer = await Observer.spawn(addresses, { words });
  await requireRefusal(observer, says);
  requireEqual(observer.lines, [], "standard output");
  requireEqual(readdirSync(observer.folder), [], "what is left in its working directory");
}

async function nobodyThere(): Promise<void> {
  const [one, other] = [await freePort(), await freePort()];
  await refuses(`127.0.0.1:${one},127.0.0.1:${other}`, [RegExp(`1:${one}`), RegExp(`1:${other}`)]);
}

async function somethingElse(serve: (socket: Socket) => void): Promise<void> {
  const port = await freePort();
  const server = createServer((socket) => {
    afterwards(() => socket.destroy());
    serve(socket.on("error", () => undefined));
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  afterwards(() => server.close());
  await refuses(`127.0.0.1:${port}`, [RegExp(`1:${port}`)]);
}

async function lone(kind: string): Promise<void> {
  const server = await Launched.start(kind, newFolder("lone"));
  afterwards(() => server.kill());
  await refuses(`127.0.0.1:${server.port}`, [/alone/, /zabra backup/]);
}

async function closed(...names: readonly ("quorumPort" | "electionPort")[]): Promise<void> {
  const production = await Production.shared({ kind: "apache-3.9.6" });
  await Relay.open(production, names);
  const ports = production.members.flatMap((member) => names.map((name) => member[name]));
  await refuses(production.addresses(relayHost), [RegExp(ports.join("|"))]);
}

async function quorumPortInstead(): Promise<void> {
  const production = await Production.shared({ kind: "apache-3.9.6" });
  const { quorumPort } = await production.leader();
  await refuses(`127.0.0.1:${quorumPort}`, [RegExp(`1:${quorumPort}`), /client port/]);
}

async function tooOld(version: string): Promise<void> {
  const keys = { "4lw.commands.whitelist": "*" };
  const production = await Production.own({ kind: `apache-${version}`, keys });
  const snapshots = production.snapshotsSent();
  await refuses(production.addresses(), [RegExp(version.replace("-beta", "")), /3\.4\.13|3\.5\.4/]);
  requireEqual(production.snapshotsSent() - snapshots, 0, "snapshots that were sent");
}

async function withoutLeader(): Promise<void> {
  const production = await Production.own({ kind: "apache-3.9.6" });
  const [stays, ...others] = production.members;
  for (const member of others) await member.server?.kill();
  await stays.server?.serving(/not currently serving/);
  await refuses(production.addresses(), [RegExp(`1:${stays.port}`)]);
}

/**
 * Invalid arguments are rejected before any server is contacted, with exit code 1 or the usage error code.
 */
async function wrongWords(): Promise<void> {
  const address = `127.0.0.1:${await freePort()}`;
  for (const [addresses, named, ...words] of [
    ["127.0.0.1:none", "none"],
    [address, "--for", "--for", "soon"],
    [address, "--max-snapshot", "--max-snapshot", "large"],
    [address, "zk1", "--server", "1=zk1"],
    [address, "missing.cfg", "--config", "missing.cfg"],
    [address, "--fro", "--fro", "8h"],
  ]) {
    const observer = await Observer.spawn(addresses, { words });
    const code = await observer.ended();
    tell(observer.stderr.trim());
    require((code === 1 || code === 2) && observer.stderr.includes(named), observer.story);
    require(!/\n\s+at /.test(observer.stderr), "a stack trace");
    requireEqual(readdirSync(observer.folder), [], "what is left in its working directory");
  }
}

export const badInputChecks: Check[] = [
  { name: "nothing answers", isInSlice: true, run: nobodyThere },
  { name: "a lone server of ours", isInSlice: true, run: () => lone("zabra") },
  { name: "a lone server of Apache's", run: () => lone("apache") },
  { name: "a name that nobody has", run: () => refuses("nowhere.invalid:2181", [/nowhere\.invalid/]) },
  { name: "a web server", run: () => somethingElse((socket) => socket.end("HTTP/1.1 400 Bad\r\n\r\n")) },
  { name: "a port that says nothing", run: () => somethingElse(() => undefined) },
  { name: "wrong words", run: wrongWords },
  { name: "the leader's port in place of a client port", run: quorumPortInstead },
  { name: "both ports between servers closed", run: () => closed("quorumPort", "electionPort") },
  { name: "the election ports closed", run: () => closed("electionPort") },
  { name: "the leader's port closed", run: () => closed("quorumPort") },
  { name: "no leader", run: withoutLeader },
  { name: "version 3.4.12", run: () => tooOld("3.4.12") },
  { name: "version 3.5.3-beta", run: () => tooOld("3.5.3-beta") },
].map((check) => ({ ...check, name: `bad input: ${check.name}` }));
