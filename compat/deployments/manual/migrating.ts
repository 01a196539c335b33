/**
 * Runs the commands in docs/migrating.md as written. Migrates three Apache ZooKeeper servers on the loopback
 * interface to Zabra, rolls them back, and verifies the data and a client's session after each server.
 *
 *   npx tsx compat/deployments/manual/migrating.ts
 *
 * Like a reader, the check substitutes only its own paths and addresses. The ZooKeeper JARs include no
 * scripts, so a minimal zkServer.sh starts the JVMs.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { generateSessionPassword } from "../../../src/core/jvm/sessionPassword.ts";
import { check, finishAndExit, totals } from "../../../test/harness/results.ts";
import { compareNodes, sharedHistoryOptions } from "../../harness/compareTrees.ts";
import { dumpTree } from "../../harness/dumpTree.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { withTimeout } from "../../harness/load.ts";
import { getLauncher, repoRoot, zabraBin } from "../../harness/paths.ts";
import { superUserSettings } from "../../harness/server.ts";
import { ThirdPartyClient } from "../../harness/thirdPartyClient.ts";
import { findShellExample, readShellBlocksBySection } from "./commands.ts";
import { runScript } from "./shell.ts";

const guidePath = "docs/migrating.md";
const exampleAddresses = "zk1:2181,zk2:2181,zk3:2181";
const apacheLauncher = getLauncher("apache");

/**
 * Starts ZooKeeper in the background with -Djute.maxbuffer and -Dfile.encoding, so that the comparison reports
 * the two differences shown in the migration guide.
 */
const apacheStartScript = `#!/bin/bash
set -e
[ "$1" = start ]
home=$(cd "$(dirname "$0")/.." && pwd)
[ ! -f "$home/conf/java.env" ] || . "$home/conf/java.env"
export APACHE_JVM='-Xmx1000m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC' APACHE_ADMIN=true
export APACHE_PROPS="-Djute.maxbuffer=4194304 -Dfile.encoding=US-ASCII $SERVER_JVMFLAGS"
'${apacheLauncher}' "$home/conf/zoo.cfg" >>"$home/apache.log" 2>&1 </dev/null &
printf %s $! >"$home/data/zookeeper_server.pid"
`;

const blocksBySection = readShellBlocksBySection(guidePath);
/** The blocks that have not run yet. The check fails if any remain at the end. */
const pendingBlocks = new Set([...blocksBySection.values()].flat());
// ../containers/compose.ts runs this block, which needs a container engine.
pendingBlocks.delete(findShellExample(guidePath, "docker compose"));

function getBlocks(heading: string): string[] {
  const blocks = blocksBySection.get(heading) ?? [];
  if (blocks.length === 0) throw new Error(`${guidePath} has no commands under "${heading}"`);
  return blocks;
}

const [variablesBlock] = getBlocks("Checklist");
const [compareBlock, addOptionsBlock] = getBlocks("Compare settings");
const [statusBlock, doctorBlock] = getBlocks("Migrate an ensemble");
const hashBlock = findShellExample("docs/reference/migration.md", "openssl dgst");

execFileSync(apacheLauncher, ["--fetch"], { stdio: "inherit" });
const ensemble = await Ensemble.create(["apache", "apache", "apache"], {
  profile: "plain",
  hasAdminServer: true,
  settings: {
    tickTime: 1000,
    syncLimit: 10,
    preAllocSize: 64,
    "4lw.commands.whitelist": undefined,
    "admin.enableServer": undefined,
    ...superUserSettings,
  },
});
const { dir, members } = ensemble;
const sessionClient = new ThirdPartyClient(members, 20_000);
const env = installZabra(join(dir, "npm"));
/** The znodes that have been created so far. Each has its own path as its data. */
const createdPaths: string[] = [];

/** Links the checkout into an npm prefix, like `npm install -g`. Returns an environment that uses it. */
function installZabra(prefix: string): NodeJS.ProcessEnv {
  for (const name of ["bin", "lib/node_modules"]) mkdirSync(join(prefix, name), { recursive: true });
  symlinkSync(repoRoot, join(prefix, "lib/node_modules/zabra"));
  symlinkSync(zabraBin, join(prefix, "bin/zabra"));
  return { ...process.env, npm_config_prefix: prefix, PATH: `${prefix}/bin:${process.env["PATH"]}` };
}

/** Creates a ZooKeeper installation for each member, and starts the ensemble. */
async function startApacheEnsemble(): Promise<void> {
  for (const member of members) {
    member.configure({ dataLogDir: join(member.dir, "datalog") });
    for (const name of ["bin", "conf"]) mkdirSync(join(member.dir, name));
    renameSync(member.configFile, join(member.dir, "conf/zoo.cfg"));
    writeFileSync(join(member.dir, "bin/zkServer.sh"), apacheStartScript, { mode: 0o755 });
    await runScript("bin/zkServer.sh start", { cwd: member.dir, env });
  }
  await ensemble.waitUntilFormed();
}

/** Runs a block in a member's shell, after the guide's variables have been set to that member's paths. */
function runBlock(member: Member, block: string): Promise<string> {
  const paths: Readonly<Record<string, string>> = {
    ZK_HOME: member.dir,
    DATA_DIR: member.dataDir,
    DATA_LOG_DIR: join(member.dir, "datalog"),
    BACKUP_DIR: join(member.dir, "backups"),
  };
  const variables = variablesBlock.replace(/^(\w+)=\S+/gm, (_, name: string) => {
    expect(paths).to.have.property(name);
    return `${name}='${paths[name]}'`;
  });
  pendingBlocks.delete(variablesBlock);
  pendingBlocks.delete(block);
  return runScript(variables + block.replace(exampleAddresses, ensemble.getConnectString()), {
    cwd: dir,
    env,
  });
}

/** Returns the process in a member's PID file, or null if it is not running. */
function findServerProcess(member: Member): { pid: number; commandLine: string } | null {
  const pidFile = join(member.dir, "data/zookeeper_server.pid");
  const pid = existsSync(pidFile) ? Number(readFileSync(pidFile, "utf8")) : 0;
  const commandLine = existsSync(`/proc/${pid}`) ? readFileSync(`/proc/${pid}/cmdline`, "utf8") : "";
  return commandLine.includes(member.dir) ? { pid, commandLine } : null;
}

/** Writes through `member`, then checks that all members have the same tree with every write so far. */
async function writeAndVerify(member: Member): Promise<void> {
  const zk = await connect(`127.0.0.1:${member.port}`, { auth: [{ scheme: "digest", auth: "app:secret" }] });
  try {
    const path = `/written-${createdPaths.length}`;
    createdPaths.push(await withTimeout(zk.create(path, path, { acl: "creator" })));
  } finally {
    await zk.close();
  }
  // A member has applied all earlier writes once it has created the session for the dump.
  const trees = await withTimeout(Promise.all(members.map(({ port }) => dumpTree(port))));
  for (const { nodes } of trees) {
    expect(createdPaths.map((path) => nodes.get(path)?.data)).to.deep.equal(createdPaths);
    expect(compareNodes([trees[0].nodes, nodes], sharedHistoryOptions)).to.deep.equal([]);
  }
}

/** Checks that the comparison reports the guide's errors, and passes after the guide's remedy. */
async function compareSettings(member: Member): Promise<void> {
  const output = await runBlock(member, compareBlock).catch(String);
  expect(output).to.include("exit code 2");
  expect(output).to.include("error: jute.maxbuffer differs: Apache ZooKeeper uses 4194304 (");
  expect(output).to.include("error: file.encoding differs: Apache ZooKeeper uses US-ASCII, but Zabra");
  expect(output).not.to.include("multiRead");
  await runBlock(member, addOptionsBlock);
  expect(await runBlock(member, compareBlock)).to.include("no differences in security settings or limits");
  expect(await runBlock(member, statusBlock)).to.match(/^Mode: (leader|follower)$/m);
}

/** Runs a check, unless an earlier one has failed and left the ensemble in an unknown state. */
async function runStep(name: string, run: () => Promise<void>): Promise<void> {
  if (totals.failed === 0) await check(name, run);
}

/** Runs a section's commands on each member, the leader last, and expects `program` to serve afterward. */
async function replaceServers(heading: string, program: "zabra" | "java"): Promise<void> {
  const leader = totals.failed === 0 ? await ensemble.waitUntilFormed() : members[0];
  for (const member of [...members.filter((other) => other !== leader), leader])
    await runStep(`"${heading}" on server ${member.sid}`, async () => {
      await sessionClient.assertSurvives(async () => {
        await sessionClient.moveTo(member);
        for (const block of getBlocks(heading)) await runBlock(member, block);
        expect(await member.getMode(), "mode after the last step").to.be.oneOf(["leader", "follower"]);
        expect(await runBlock(member, doctorBlock)).to.include("is healthy, with 3 of 3 servers responding");
        await sessionClient.moveTo(member);
      });
      expect(findServerProcess(member)?.commandLine).to.match(new RegExp(`^${program}\\b`));
      await writeAndVerify(member);
    });
}

try {
  await runStep("three ZooKeeper servers start", async () => {
    await startApacheEnsemble();
    await writeAndVerify(members[0]);
  });
  await runStep("the comparison passes on each server after the options are added", async () => {
    await Promise.all(members.map(compareSettings));
  });
  await replaceServers("Migrate a standalone server", "zabra");
  await replaceServers("Finish the migration", "zabra");
  await runStep("a new session has a secret password", async () => {
    const { sessionId, password } = await sessionClient.renew();
    expect(password).not.to.deep.equal(Buffer.from(generateSessionPassword(sessionId)));
  });
  await replaceServers("Return to ZooKeeper's passwords", "zabra");
  await replaceServers("Roll back", "java");
  await runStep("the hash command prints the hash of a digest ACL", async () => {
    const expectedHash = createHash("sha1").update("user:password").digest("base64");
    expect(await runBlock(members[0], hashBlock)).to.equal(`${expectedHash}\n`);
  });
  await runStep("every shell block in the guide has run", async () => {
    expect([...pendingBlocks]).to.deep.equal([]);
  });
} finally {
  for (const member of members) {
    const server = findServerProcess(member);
    if (server !== null) process.kill(server.pid, "SIGKILL");
  }
}
finishAndExit(dir);
