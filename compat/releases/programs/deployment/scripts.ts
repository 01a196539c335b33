/* The replacements for ZooKeeper's shell scripts, and the systemd readiness notification. */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import {
  checkoutDir,
  run,
  serve,
  workDir,
  writeFile,
  type Arguments,
  type CommandResult,
  type Environment,
} from "../support/processes.ts";
import { sendFourLetter } from "../support/servers.ts";

const clientPort = await findFreePort();

// Link the scripts into a ZooKeeper installation, as the manual describes.
const installDir = `${workDir}/zookeeper`;
mkdirSync(`${installDir}/bin`, { recursive: true });
for (const name of ["zkServer.sh", "zkCleanup.sh", "zkServer-initialize.sh"])
  symlinkSync(join(checkoutDir, "dist/bin", name), `${installDir}/bin/${name}`);

function runScript(name: string, args: Arguments = [], env: Environment = {}): Promise<CommandResult> {
  return run(args, { env, command: [`${installDir}/bin/${name}`] });
}

const commonSettings = "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n";
writeFile(
  `${installDir}/conf/zoo.cfg`,
  `dataDir=${installDir}/data\nclientPort=${clientPort}\n${commonSettings}`,
);

/** Returns the exit code, and true if the output contains `text` (otherwise the output). */
async function runZkServer(
  args: Arguments,
  text: string,
  env?: Environment,
): Promise<[number | null, true | string]> {
  const { code, stdout, stderr } = await runScript("zkServer.sh", args, env);
  return [code, `${stdout}${stderr}`.includes(text) || `${stdout}${stderr}`];
}

await check("zkServer.sh starts, queries, restarts and stops a server", async () => {
  writeFile(
    `${installDir}/conf/java.env`,
    'export SERVER_JVMFLAGS="-Dzookeeper.4lw.commands.whitelist=$(echo ruok),srvr"\n',
  );
  try {
    assertMatches(await runZkServer(["status"], "not running"), [1, true]);
    assertMatches(await runZkServer(["start"], "Starting zookeeper ... STARTED"), [0, true]);
    const readPid = () => readFileSync(`${installDir}/data/zookeeper_server.pid`, "utf8");
    const firstPid = readPid();
    assertMatches(await waitUntil("a client port", () => sendFourLetter(clientPort, "ruok")), "imok");
    assertMatches(await runZkServer(["status"], "Mode: standalone"), [0, true]);
    assertMatches(
      readdirSync(`${installDir}/logs`).filter((name) => /^zookeeper-.*-server-.*\.out$/.test(name)).length,
      1,
      "output file count",
    );
    assertMatches(await runZkServer(["start"], "already running as process"), [1, true]);
    assertMatches(await runZkServer(["restart"], "STOPPED"), [0, true]);
    assertMatches(readPid() === firstPid, false, "PID is unchanged");
  } finally {
    assertMatches(await runZkServer(["stop"], "Stopping zookeeper ... STOPPED"), [0, true]);
  }
  assertMatches(
    [existsSync(`${installDir}/data/zookeeper_server.pid`), (await runZkServer(["stop"], ""))[0]],
    [false, 0],
  );
});

await check("zkServer.sh supports version, print-cmd and start-foreground", async () => {
  assertMatches(
    (await runScript("zkServer.sh", ["version"])).stdout.includes((await run(["--version"])).stdout.trim()),
    true,
    "the version",
  );
  assertMatches((await runZkServer(["print-cmd"], `/conf/zoo.cfg" > "`))[1], true);
  writeFile(`${workDir}/other/one.cfg`, `dataDir=${workDir}/other/data\nclientPort=0\n${commonSettings}`);
  assertMatches(
    (await runZkServer(["--config", `${workDir}/other`, "print-cmd", "one.cfg"], "/other/one.cfg"))[1],
    true,
  );
  assertMatches(
    (
      await runZkServer(["print-cmd"], "/other/one.cfg", { ZOOCFGDIR: `${workDir}/other`, ZOOCFG: "one.cfg" })
    )[1],
    true,
  );
  assertMatches(
    (await runZkServer(["print-cmd"], `${workDir}/logs/zookeeper-`, { ZOO_LOG_DIR: `${workDir}/logs` }))[1],
    true,
  );
  assertMatches(
    (await runScript("zkServer.sh", ["version"], { ZABRA_PROGRAM: "/bin/echo" })).stdout,
    "version\n",
    "ZABRA_PROGRAM",
  );
  const server = await serve(["start-foreground", `${workDir}/other/one.cfg`], {
    command: [`${installDir}/bin/zkServer.sh`],
  });
  assertMatches(await server.stop(), 0, "the exit code");
});

await check("zkServer.sh start exits with code 1 if the server fails", async () => {
  writeFile(`${workDir}/bad/zoo.cfg`, `dataDir=${workDir}/bad/data\nclientPort=0\ntickTime=soon\n`);
  const env = { ZOOCFGDIR: `${workDir}/bad`, ZOOPIDFILE: `${workDir}/bad/pid` };
  assertMatches(await runZkServer(["start"], "FAILED TO START", env), [1, true]);
  assertMatches(existsSync(`${workDir}/bad/pid`), false, "PID file exists");
  assertMatches(
    (await runZkServer(["start"], "version-2", { ...env, ZOO_DATADIR_AUTOCREATE_DISABLE: "1" }))[0],
    1,
  );
});

await check("zkServer-initialize.sh prepares a start with db.autocreate=false", async () => {
  const file = `${workDir}/new/zoo.cfg`;
  writeFile(
    file,
    `dataDir=${workDir}/new/data
dataLogDir=${workDir}/new/logs
clientPort=0
${commonSettings}`,
  );
  const checkConfig = () => run([file, "-Dzookeeper.db.autocreate=false", "--check-config"]);
  const initialize = async (...args: Arguments) => (await runScript("zkServer-initialize.sh", args)).code;
  assertMatches(
    [
      (await checkConfig()).code,
      await initialize(`--configfile=${file}`, "--myid=7"),
      (await checkConfig()).code,
    ],
    [1, 0, 0],
  );
  assertMatches(readFileSync(`${workDir}/new/data/myid`, "utf8"), "7\n");
  const server = await serve([file, "-Dzookeeper.db.autocreate=false"]);
  await server.stop();
  assertMatches(
    [
      await initialize("--configfile", file),
      await initialize("--configfile", file, "--myid", "8", "--force"),
      await initialize("--unknown"),
    ],
    [1, 0, 1],
  );
});

await check("zkCleanup.sh purges old snapshots", async () => {
  const snapshot = readFileSync(`${installDir}/data/version-2/snapshot.0`);
  for (let i = 1; i <= 5; i++) writeFile(`${installDir}/data/version-2/snapshot.${i}`, snapshot);
  const { code, lines } = await runScript("zkCleanup.sh", ["-n", 3]);
  assertMatches([code, lines.length > 0, (await runScript("zkCleanup.sh")).code], [0, true, 1]);
});

await check("notifies systemd when the server is ready", async () => {
  writeFile(
    `${workDir}/systemd/systemd-notify`,
    `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >"${workDir}/notification"\n`,
  );
  chmodSync(`${workDir}/systemd/systemd-notify`, 0o755);
  const env = { NOTIFY_SOCKET: `${workDir}/notify`, PATH: `${workDir}/systemd:${process.env.PATH}` };
  const server = await serve(["--port", 0, "--memory"], { env });
  assertMatches(
    await waitUntil("the notification", () => readFileSync(`${workDir}/notification`, "utf8").trim()),
    `${workDir}/notify --ready`,
  );
  await server.stop();
});
