/**
 * Runs the commands in docs/membership.md as written, on five simulated hosts. Grows three members to five,
 * shrinks them again and replaces one, first with rolling restarts and then with reconfig. After each change,
 * verifies every member's list of voters, the data, and a session that was opened at the start.
 *
 *   npx tsx compat/deployments/manual/membership.ts
 *
 * Each host has its own directories in place of /etc/zookeeper and /var/lib/zookeeper, and `systemctl` is a
 * shell function that calls zkServer.sh.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { createWaiter } from "../../../test/harness/poll.ts";
import { check, finishAndExit, totals } from "../../../test/harness/results.ts";
import { enterNamespace, HostsFile, SimulatedHosts } from "../../harness/networkNamespaces.ts";
import { zabraBin } from "../../harness/paths.ts";
import { findShellExample, readCodeBlocks, readShellBlocksBySection } from "./commands.ts";
import { runScript } from "./shell.ts";

const guidePath = "docs/membership.md";
const exampleDataDir = "/var/lib/zookeeper";
const hostIds = [1, 2, 3, 4, 5];
const systemctlFunction = `systemctl() {
  case $1 in enable) action=start ;; disable) action=stop ;; *) action=$1 ;; esac
  '${dirname(zabraBin)}/zkServer.sh' "$action" "$PWD/zoo.cfg" </dev/null
}`;

enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-membership-"));
mkdirSync(join(dir, "bin"));
symlinkSync(zabraBin, join(dir, "bin", "zabra"));
const env = { ...process.env, PATH: `${join(dir, "bin")}:${process.env["PATH"]}` };
const hosts = new SimulatedHosts(hostIds);
new HostsFile(hosts, hostIds, dir, (id) => `zk${id}`);
const waitFor = createWaiter({ timeoutMs: 30_000, intervalMs: 200 });

const blocksBySection = readShellBlocksBySection(guidePath);
/** The blocks that have not run yet. The check fails if any remain at the end. */
const pendingBlocks = new Set([...blocksBySection.values()].flat());
const getBlocks = (heading: string): string[] =>
  blocksBySection.get(heading) ?? assert.fail(`${guidePath} has no section "${heading}"`);

let memberIds = [1, 2, 3];
const createdPaths: string[] = [];

const getHostDir = (id: number): string => join(dir, `zk${id}`);

/** Runs a block on a host. `edit` makes the substitutions that the guide asks of the reader. */
function runOnHost(id: number, block: string, edit = (text: string): string => text): Promise<string> {
  pendingBlocks.delete(block);
  const cwd = getHostDir(id);
  // zoo.cfg is copied between hosts, so its dataDir is relative to the working directory.
  const script = `${systemctlFunction}\n${edit(block).replaceAll(exampleDataDir, "data")}`;
  return runScript(script, { cwd, env: { ...env, ZOO_LOG_DIR: cwd }, prefix: hosts.getCommandPrefix(id) });
}

/** Empties a host, and gives it a copy of the zoo.cfg of zk1. */
function prepareHost(id: number): void {
  rmSync(getHostDir(id), { recursive: true, force: true });
  mkdirSync(getHostDir(id));
  copyFileSync(join(getHostDir(1), "zoo.cfg"), join(getHostDir(id), "zoo.cfg"));
}

/** Resolves with the members' roles once every member serves clients. */
function readRoles(ids: readonly number[]): Promise<string[]> {
  return waitFor(`servers ${ids.join()} have no leader`, async () => {
    const outputs = await Promise.all(ids.map((id) => runOnHost(id, "zabra status zoo.cfg").catch(() => "")));
    const roles = outputs.map((output) => /^Mode: (\w+)$/m.exec(output)?.[1] ?? "");
    return roles.includes("leader") && !roles.includes("") && roles;
  });
}

async function findLeader(ids: readonly number[]): Promise<number> {
  return ids[(await readRoles(ids)).indexOf("leader")];
}

/** Runs a block on one member at a time, the leader last. */
async function runOnMembers(block: string, edit?: (text: string) => string): Promise<void> {
  const leaderId = await findLeader(memberIds);
  for (const id of [...memberIds.filter((other) => other !== leaderId), leaderId])
    await runOnHost(id, block, edit);
}

async function addWithRestarts(id: number, isObserver = false): Promise<void> {
  const [startBlock, restartBlock] = getBlocks("Add a member");
  const edit = (text: string): string =>
    text.replaceAll("4", String(id)).replace(":3888", isObserver ? ":3888:observer" : ":3888");
  prepareHost(id);
  if (isObserver) await runOnHost(id, "echo peerType=observer >> zoo.cfg");
  await runOnHost(id, startBlock, edit);
  await runOnMembers(restartBlock, edit);
  memberIds.push(id);
}

async function removeWithRestarts(id: number): Promise<void> {
  const [restartBlock, stopBlock] = getBlocks("Remove a member");
  const leaderId = await findLeader(memberIds);
  memberIds = memberIds.filter((other) => other !== id);
  if (leaderId === id) {
    await runOnHost(id, "systemctl stop zookeeper");
    await findLeader(memberIds);
    await runOnHost(id, "systemctl start zookeeper");
    await findLeader([...memberIds, id]);
  }
  await runOnMembers(restartBlock, (text) => text.replace("5", String(id)));
  await runOnHost(id, stopBlock);
}

async function addWithReconfig(id: number): Promise<void> {
  const [startBlock, reconfigBlock] = getBlocks("Add a member with reconfig");
  const edit = (text: string): string => text.replaceAll("4", String(id));
  prepareHost(id);
  await runOnHost(id, startBlock, edit);
  assert.match(await runOnHost(1, reconfigBlock, edit), new RegExp(`^server\\.${id}=.*participant`, "m"));
  memberIds.push(id);
}

async function removeWithReconfig(id: number): Promise<void> {
  const [reconfigBlock, stopBlock] = getBlocks("Remove a member with reconfig");
  await runOnHost(1, reconfigBlock, (text) => text.replace("5", String(id)));
  await findLeader(memberIds);
  await runOnHost(id, stopBlock);
  memberIds = memberIds.filter((other) => other !== id);
}

/** Replaces zk3 with an empty host. */
async function replaceMember(hasReconfig: boolean): Promise<void> {
  await runOnHost(3, "kill -KILL $(cat data/zookeeper_server.pid)");
  await findLeader(memberIds.filter((id) => id !== 3));
  prepareHost(3);
  const [startBlock] = getBlocks("Add a member with reconfig");
  if (hasReconfig) await runOnHost(3, startBlock.split("\n").slice(0, 2).join("\n"));
  await runOnHost(3, getBlocks("Replace a member")[0]);
}

async function startEnsemble(): Promise<void> {
  const config = readCodeBlocks("docs/deploying.md", "properties")[0].replace(exampleDataDir, "data");
  for (const id of memberIds) {
    mkdirSync(join(getHostDir(id), "data"), { recursive: true });
    writeFileSync(join(getHostDir(id), "zoo.cfg"), config);
    await runOnHost(id, `echo ${id} > data/myid && systemctl start zookeeper`);
  }
  await findLeader(memberIds);
}

/** Writes through each member, and checks that the member has all earlier writes and the expected voters. */
async function verifyMembers(voterIds: readonly number[]): Promise<void> {
  await findLeader(memberIds);
  for (const id of memberIds) {
    const zk = await connect(`zk${id}:2181`);
    try {
      createdPaths.push(await zk.create(`/written-${createdPaths.length}`));
      const paths = (await zk.children("/")).map((name) => `/${name}`);
      assert.deepEqual(paths.toSorted(), [...createdPaths, "/zookeeper"].toSorted(), `the znodes on zk${id}`);
    } finally {
      await zk.close();
    }
    const view = await runOnHost(id, "curl -sf localhost:8080/commands/voting_view");
    const { current_config: voters } = JSON.parse(view) as { current_config: object };
    assert.deepEqual(Object.keys(voters).map(Number), voterIds, `the voters of zk${id}`);
  }
}

/** Runs a step, unless an earlier one has failed and left the ensemble in an unknown state. */
async function runStep(name: string, voterIds: readonly number[], run: () => Promise<void>): Promise<void> {
  if (totals.failed > 0) return;
  await check(name, async () => {
    await run();
    await verifyMembers(voterIds);
  });
}

try {
  await startEnsemble();
  const session = await connect("zk1:2181,zk2:2181,zk3:2181", { sessionTimeoutMs: 30_000 });
  // The ephemeral znode exists only as long as the session survives.
  createdPaths.push(await session.create("/ephemeral", "", { mode: "ephemeral" }));

  await runStep("the doctor shows the leader", [1, 2, 3], async () => {
    assert.match(await runOnHost(1, getBlocks("Before you start")[0]), /\bleader\b/);
  });
  await runStep("rolling restarts grow three members to five", hostIds, async () => {
    for (const id of [4, 5]) await addWithRestarts(id);
    assert.match(
      await runOnHost(1, getBlocks("Add a member")[2]),
      /is healthy, with 5 of 5 servers responding/,
    );
  });
  await runStep("rolling restarts shrink five members to three", [1, 2, 3], async () => {
    for (const id of [5, 4]) await removeWithRestarts(id);
  });
  await runStep("rolling restarts add and remove an observer", [1, 2, 3], async () => {
    await addWithRestarts(4, true);
    assert.equal((await readRoles(memberIds)).at(-1), "observer");
    await removeWithRestarts(4);
  });
  await runStep("an empty server replaces a member", [1, 2, 3], () => replaceMember(false));
  await runStep("a rolling restart enables reconfig", [1, 2, 3], async () => {
    const [enableBlock, credentialsBlock] = getBlocks("Enable reconfig");
    await runOnMembers(enableBlock, (text) => findShellExample("docs/securing.md", "superDigest") + text);
    await runOnHost(1, credentialsBlock);
  });
  await runStep("reconfig grows three members to five", hostIds, async () => {
    for (const id of [4, 5]) await addWithReconfig(id);
  });
  await runStep("an empty server replaces a member after a reconfig", hostIds, () => replaceMember(true));
  await runStep("the five members survive a rolling restart", hostIds, () =>
    runOnMembers("systemctl restart zookeeper\nuntil zabra healthcheck zoo.cfg; do sleep 1; done"),
  );
  await runStep("reconfig shrinks five members to three", [1, 2, 3], async () => {
    for (const id of [5, 4]) await removeWithReconfig(id);
  });
  await runStep("every shell block in the guide has run", [1, 2, 3], async () => {
    assert.deepEqual([...pendingBlocks], []);
  });
  await session.close();
} finally {
  await Promise.allSettled(hostIds.map((id) => runOnHost(id, "systemctl stop zookeeper")));
}
finishAndExit(dir);
