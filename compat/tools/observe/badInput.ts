import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { controlKind } from "../../harness/paths.ts";
import { startStandalone } from "../../harness/server.ts";
import { addCleanup, assertEqual, assertTrue, createTempDir, printNote, type Check } from "./harness.ts";
import { Observer } from "./observer.ts";
import { ProductionEnsemble } from "./productionEnsemble.ts";
import { Relay, relayHost } from "./relay.ts";

/**
 * Asserts that the command exits with code 1, prints a one-line error that matches every pattern in
 * `patterns`, and leaves no processes behind.
 */
export async function assertRejected(observer: Observer, patterns: readonly RegExp[]): Promise<void> {
  assertTrue((await observer.waitForExit()) === 1, `expected exit code 1\n     ${observer.diagnostics}`);
  const message = observer.stderr.trim();
  printNote(message);
  assertTrue(!message.includes("\n"), "stderr has more than one line");
  for (const pattern of patterns)
    assertTrue(pattern.test(message), `the error message does not match ${pattern}`);
  assertEqual(observer.listProcesses(), [], "leftover processes");
}

/**
 * Runs `zabra observe` and checks its failure with `assertRejected`. Also asserts that stdout is empty and no
 * directory is left behind.
 */
export async function assertObserveFails(
  addresses: string,
  patterns: readonly RegExp[],
  args: readonly string[] = [],
): Promise<void> {
  const observer = await Observer.spawn(addresses, { args });
  await assertRejected(observer, patterns);
  assertEqual(observer.lines, [], "stdout");
  assertEqual(readdirSync(observer.workDir), [], "leftover files in the working directory");
}

async function checkNoServer(): Promise<void> {
  const [firstPort, secondPort] = [await findFreePort(), await findFreePort()];
  await assertObserveFails(`127.0.0.1:${firstPort},127.0.0.1:${secondPort}`, [
    RegExp(`1:${firstPort}`),
    RegExp(`1:${secondPort}`),
  ]);
}

async function checkNonZooKeeperService(onConnection: (socket: Socket) => void): Promise<void> {
  const port = await findFreePort();
  const server = createServer((socket) => {
    addCleanup(() => socket.destroy());
    onConnection(socket.on("error", () => undefined));
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  addCleanup(() => server.close());
  await assertObserveFails(`127.0.0.1:${port}`, [RegExp(`1:${port}`)]);
}

async function checkStandalone(kind: string): Promise<void> {
  const server = await startStandalone(kind, { dir: createTempDir("lone") });
  addCleanup(() => server.kill());
  await assertObserveFails(`127.0.0.1:${server.port}`, [/is standalone/, /zabra backup/]);
}

async function checkClosedPorts(...portNames: readonly ("quorumPort" | "electionPort")[]): Promise<void> {
  const ensemble = await ProductionEnsemble.getShared({ kind: controlKind });
  await Relay.open(ensemble, portNames);
  const ports = ensemble.members.flatMap((member) => portNames.map((name) => member[name]));
  await assertObserveFails(ensemble.getConnectString(relayHost), [RegExp(ports.join("|"))]);
}

async function checkQuorumPortAsClientPort(): Promise<void> {
  const ensemble = await ProductionEnsemble.getShared({ kind: controlKind });
  const { quorumPort } = await ensemble.waitForLeader();
  await assertObserveFails(`127.0.0.1:${quorumPort}`, [RegExp(`1:${quorumPort}`), /client addresses/]);
}

async function checkUnsupportedVersion(version: string): Promise<void> {
  const settings = { "4lw.commands.whitelist": "*" };
  const ensemble = await ProductionEnsemble.startExclusive({ kind: `apache-${version}`, settings });
  const snapshotsBefore = ensemble.countSnapshotsSent();
  await assertObserveFails(ensemble.getConnectString(), [
    RegExp(version.replace("-beta", "")),
    /3\.4\.13|3\.5\.4/,
  ]);
  assertEqual(ensemble.countSnapshotsSent() - snapshotsBefore, 0, "snapshots sent");
}

async function checkNoLeader(): Promise<void> {
  const ensemble = await ProductionEnsemble.startExclusive({ kind: controlKind });
  const [survivor, ...otherMembers] = ensemble.members;
  for (const member of otherMembers) await member.kill();
  await survivor.waitForMode("looking");
  await assertObserveFails(ensemble.getConnectString(), [RegExp(`1:${survivor.port}`)]);
}

/** Checks that invalid arguments are rejected with exit code 1 or 2 before any server is contacted. */
async function checkInvalidArguments(): Promise<void> {
  const address = `127.0.0.1:${await findFreePort()}`;
  for (const [addresses, expectedText, ...args] of [
    ["127.0.0.1:none", "none"],
    [address, "--for", "--for", "soon"],
    [address, "--max-snapshot", "--max-snapshot", "large"],
    [address, "zk1", "--server", "1=zk1"],
    [address, "missing.cfg", "--config", "missing.cfg"],
    [address, "--fro", "--fro", "8h"],
  ]) {
    const observer = await Observer.spawn(addresses, { args });
    const code = await observer.waitForExit();
    printNote(observer.stderr.trim());
    assertTrue((code === 1 || code === 2) && observer.stderr.includes(expectedText), observer.diagnostics);
    assertTrue(!/\n\s+at /.test(observer.stderr), "stderr contains a stack trace");
    assertEqual(readdirSync(observer.workDir), [], "leftover files in the working directory");
  }
}

export const badInputChecks: Check[] = [
  { name: "fails when no server is listening", isInSlice: true, run: checkNoServer },
  { name: "rejects a standalone Zabra server", isInSlice: true, run: () => checkStandalone("zabra") },
  { name: "rejects a standalone ZooKeeper server", run: () => checkStandalone("apache") },
  {
    name: "fails on an unresolvable hostname",
    run: () => assertObserveFails("nowhere.invalid:2181", [/nowhere\.invalid/]),
  },
  {
    name: "fails if the address belongs to an HTTP server",
    run: () => checkNonZooKeeperService((socket) => socket.end("HTTP/1.1 400 Bad\r\n\r\n")),
  },
  {
    name: "fails if the server accepts the connection but never responds",
    run: () => checkNonZooKeeperService(() => undefined),
  },
  { name: "rejects invalid arguments", run: checkInvalidArguments },
  { name: "fails if given a quorum port instead of a client port", run: checkQuorumPortAsClientPort },
  {
    name: "fails when the quorum and election ports are closed",
    run: () => checkClosedPorts("quorumPort", "electionPort"),
  },
  { name: "fails when the election ports are closed", run: () => checkClosedPorts("electionPort") },
  { name: "fails when the quorum port is closed", run: () => checkClosedPorts("quorumPort") },
  { name: "fails when the ensemble has no leader", run: checkNoLeader },
  { name: "rejects ZooKeeper 3.4.12 as unsupported", run: () => checkUnsupportedVersion("3.4.12") },
  { name: "rejects ZooKeeper 3.5.3-beta as unsupported", run: () => checkUnsupportedVersion("3.5.3-beta") },
].map((check) => ({ ...check, name: `bad input: ${check.name}` }));
