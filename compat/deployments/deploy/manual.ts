// Runs the commands from docs/deploying.md and docs/reference/installation.md verbatim on a simulated host:
// a bubblewrap root directory in which the package is installed with npm.
//
//   npx tsx compat/deployments/deploy/manual.ts
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { hostname, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { readShellBlocksBySection } from "../manual/commands.ts";

const tempDir = mkdtempSync(join(tmpdir(), "zabra-manual-"));
const hostRoot = join(tempDir, "root");

/** Returns the shell commands under a heading of a docs page, verbatim. */
function extractCommands(page: string, heading: string): string {
  const text = readFileSync(join(repoRoot, "docs", page), "utf8");
  const [, section = ""] = text.split(`\n## ${heading}\n`);
  const blocks = [...section.split("\n## ")[0].matchAll(/^```sh\n(.*?)^```$/gms)].map(([, lines]) => lines);
  if (blocks.length === 0) throw new Error(`${page} has no commands under the heading ${heading}`);
  return blocks.join("\n");
}

/** Creates the root directory of a Debian host that has Node installed but not Zabra. */
function createHost(): void {
  for (const name of [
    "etc/zookeeper",
    "etc/systemd/system",
    "var/lib",
    "var/log",
    "opt",
    "home",
    "local/bin",
    "usr",
  ])
    mkdirSync(join(hostRoot, name), { recursive: true });
  for (const name of ["proc", "dev", "tmp", "run", "root"]) mkdirSync(join(hostRoot, name));
  for (const name of ["bin", "sbin", "lib", "lib64"]) symlinkSync(`usr/${name}`, join(hostRoot, name));
  writeFileSync(join(hostRoot, "etc", "passwd"), "root:x:0:0::/root:/bin/sh\n");
  writeFileSync(join(hostRoot, "etc", "group"), "root:x:0:\n");
  writeFileSync(join(hostRoot, "etc", "hosts"), "127.0.0.1 localhost\n");
  for (const name of ["login.defs", "alternatives"])
    if (existsSync(`/etc/${name}`))
      cpSync(`/etc/${name}`, join(hostRoot, "etc", name), { recursive: true, verbatimSymlinks: true });
  cpSync(join(repoRoot, "compat/deployments/deploy/systemctl"), join(hostRoot, "local", "bin", "systemctl"));
  const args = ["pack", "--ignore-scripts", "--silent", "--pack-destination", join(hostRoot, "root")];
  execFileSync("npm", args, { cwd: repoRoot });
}

/** Runs commands as root on the simulated host. Returns their output, or throws if a command fails. */
function runOnHost(commands: string): string {
  const nodeDir = dirname(process.execPath);
  const env = {
    PATH: `/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin${nodeDir === "/usr/bin" ? "" : `:${nodeDir}`}`,
    HOME: "/root",
    npm_config_prefix: "/usr/local",
    npm_config_offline: "true",
  };
  const args = ["--unshare-pid", "--unshare-ipc", "--unshare-net", "--die-with-parent", "--clearenv"];
  args.push("--cap-add", "ALL", "--bind", hostRoot, "/", "--ro-bind", "/usr", "/usr");
  args.push(
    "--bind",
    join(hostRoot, "local"),
    "/usr/local",
    "--proc",
    "/proc",
    "--dev",
    "/dev",
    "--tmpfs",
    "/tmp",
  );
  if (!nodeDir.startsWith("/usr/")) args.push("--ro-bind", dirname(nodeDir), dirname(nodeDir));
  for (const [name, value] of Object.entries(env)) args.push("--setenv", name, value);
  args.push("--chdir", "/root", "/bin/bash", "-ec", commands);
  const { status, stdout, stderr } = spawnSync("bwrap", args, { encoding: "utf8", timeout: 120_000 });
  if (status !== 0) throw new Error(`the commands exited with code ${status}:\n${stdout}${stderr}`);
  return stdout;
}

function expectLines(text: string, ...expected: readonly string[]): void {
  const missingLines = expected.filter((line) => !text.split("\n").includes(line));
  if (missingLines.length > 0) throw new Error(`missing lines "${missingLines.join('", "')}" in:\n${text}`);
}

async function checkStep(name: string, runCheck: () => void | Promise<void>): Promise<void> {
  await check(name, async () => {
    await runCheck();
  });
}

createHost();

await checkStep("systemd: the documented commands install a working service", () => {
  const lines = ["dataDir=/var/lib/zookeeper", "clientPort=2181", "audit.enable=true"];
  lines.push("audit.file=/var/log/zookeeper/zookeeper_audit.log");
  writeFileSync(join(hostRoot, "etc", "zookeeper", "zoo.cfg"), `${lines.join("\n")}\n`);
  const output = runOnHost(`${extractCommands("deploying.md", "systemd")}
    until zabra healthcheck /etc/zookeeper/zoo.cfg 2>/dev/null; do sleep 0.1; done
    zabra status /etc/zookeeper/zoo.cfg
    stat -c '%U' /var/lib/zookeeper/version-2 /var/log/zookeeper/zookeeper_audit.log
    systemctl stop zookeeper`);
  expectLines(output, "ready", "Mode: standalone", "zookeeper");
});

await checkStep("systemd: the unit starts without a quorum as long as the configuration is valid", () => {
  const members = ["server.1=127.0.0.1:2888:3888;2181", "server.2=127.0.0.1:2889:3889;2182"];
  const lines = [
    "dataDir=/var/lib/zookeeper",
    "initLimit=5",
    "syncLimit=2",
    "reconfigEnabled=true",
    ...members,
  ];
  writeFileSync(join(hostRoot, "etc", "zookeeper", "zoo.cfg"), `${lines.join("\n")}\n`);
  const output = runOnHost(`echo 1 >/var/lib/zookeeper/myid
    systemctl start zookeeper && echo started && systemctl stop zookeeper
    echo tickTime=soon >>/etc/zookeeper/zoo.cfg
    systemctl start zookeeper || echo refused`);
  expectLines(output, "started", "refused");
});

await checkStep("scripts: ZooKeeper's scripts can be restored even after being replaced twice", () => {
  const findMigrationCommands = (heading: string): string =>
    readShellBlocksBySection("docs/migrating.md")
      .get(heading)
      ?.find((block) => block.includes("bin-apache")) ??
    assert.fail(`"${heading}" does not link the scripts`);
  const installCommands = `ZK_HOME=/opt/zookeeper
    ${findMigrationCommands("Migrate a standalone server")}
    ${extractCommands("deploying.md", "ZooKeeper's scripts")}`;
  const rollbackCommands = `/opt/zookeeper/bin/zkServer.sh stop\n${findMigrationCommands("Roll back")}`;
  const output = runOnHost(`mkdir -p /opt/zookeeper/bin /opt/zookeeper/conf
    for name in zkServer zkCleanup zkCli; do
      printf '#!/bin/sh\\necho "$0 is from ZooKeeper"\\n' >/opt/zookeeper/bin/$name.sh
      chmod +x /opt/zookeeper/bin/$name.sh
    done
    printf 'dataDir=/opt/zookeeper/data\\nclientPort=2181\\n' >/opt/zookeeper/conf/zoo.cfg
    ${installCommands}
    /opt/zookeeper/bin/zkServer.sh stop
    ${installCommands}
    /opt/zookeeper/bin/zkCli.sh ls /
    ${rollbackCommands}
    /opt/zookeeper/bin/zkCli.sh
    /opt/zookeeper/bin/zkServer.sh
    grep -c 'zabra' "$(npm root -g)/zabra/dist/bin/zkServer.sh" >/dev/null && echo the package is intact`);
  const originalScriptLines = ["zkCli", "zkServer"].map(
    (name) => `/opt/zookeeper/bin/${name}.sh is from ZooKeeper`,
  );
  expectLines(
    output,
    "Starting zookeeper ... STARTED",
    "Stopping zookeeper ... STOPPED",
    ...originalScriptLines,
  );
  expectLines(output, "[zookeeper]", "the package is intact");
});

await checkStep("scripts: every subcommand finds the configuration of the Debian package", () => {
  const output = runOnHost(`rm /etc/zookeeper/zoo.cfg
    mkdir -p /etc/zookeeper/conf_example /opt/debian/bin /var/log/zookeeper
    ln -s conf_example /etc/zookeeper/conf
    cd /etc/zookeeper/conf
    printf 'ZOOCFGDIR=%s\nZOOCFG=%s/zoo.cfg\nZOO_LOG_DIR=/var/log/zookeeper\nJMXLOCALONLY=true\n' $PWD $PWD >environment
    printf 'dataDir=/var/lib/debian\nclientPort=2181\n' >zoo.cfg
    ln -s "$(npm root -g)"/zabra/dist/bin/zk*.sh /opt/debian/bin/
    cd /opt/debian/bin
    ./zkServer-initialize.sh
    ./zkServer.sh start
    until ./zkServer.sh status; do sleep 0.1; done
    ./zkServer.sh restart
    ./zkCleanup.sh -n 3
    ./zkServer.sh stop
    ls /var/lib/debian /var/log/zookeeper`);
  expectLines(output, "Starting zookeeper ... STARTED", "Mode: standalone", "Stopping zookeeper ... STOPPED");
  expectLines(output, "zookeeper-root-server-" + hostname() + ".out", "version-2");
});

await checkStep("npx and npm scripts: the server exits when the parent command is killed", () => {
  const commands = extractCommands("reference/installation.md", "Running with npx or an npm script")
    .trim()
    .split("\n");
  const scripts = commands.map(
    (command) => `${command} >log 2>&1 &
      until grep -q ready: log; do kill -0 $!; sleep 0.1; done
      kill $! && wait $! || true
      pgrep -f 'QuorumPeer[M]ain' && exit 1`,
  );
  runOnHost(`mkdir project && cd project && npm init -y >/dev/null
    npm install ../zabra-*.tgz >/dev/null\n${scripts.join("\n")}
    true`);
});
finishAndExit(tempDir);
