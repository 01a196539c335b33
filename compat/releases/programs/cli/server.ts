/* Running servers and benchmarks with `zabra`: arguments, output, signals and exit codes. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { findFreePort, findFreePortRange } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { findFreePortLayout, occupyPort } from "../support/ports.ts";
import { run, serve, workDir, writeFile, zabraPath, type Arguments } from "../support/processes.ts";
import { getMode, sendFourLetter, writeServerConfig } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const clientPort = await findFreePort();
const positionalPort = await findFreePort();
const closedPort = await findFreePort();
const electionPort = await findFreePort();
const quorumPort = await findFreePort();
const memberPort = await findFreePort();
const ports = await findFreePortLayout();
/** `zabra ensemble` derives its quorum and election ports from the client ports. */
const ensemblePortOffsets = [0, 707, 1707];

await check("prints the same version for --version and version", async () => {
  const [flag, subcommand] = [await run(["--version"]), await run(["version"])];
  assertMatches([flag.code, subcommand.code, flag.stdout], [0, 0, subcommand.stdout]);
  assertMatches(/^zabra \d+\.\d+\.\d+\S* .*3\.9\.\d+.*\n$/.test(flag.stdout), true, flag.stdout);
});

await check("--memory logs its address, stores nothing and stops on a signal", async () => {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    const { port, ready, stop } = await serve(["--port", 0, "--memory"]);
    assertMatches(ready, {
      level: "info",
      host: "127.0.0.1",
      port,
      securePort: -1,
      zxid: "0x0",
      msg: `ready: serving clients on 127.0.0.1:${port}`,
    });
    assertMatches([typeof ready.nodes, Number.isNaN(Date.parse(ready.time))], ["number", false]);
    assertMatches(await stop(signal), 0, signal);
  }
  assertMatches(existsSync(`${workDir}/zabra-data`), false, "data directory exists");
});

await check("--data-dir keeps data across a SIGKILL", async () => {
  const args = ["--port", clientPort, "--host", "127.0.0.1", "--data-dir", "custom", "--log-level", "info"];
  let server = await serve(args);
  const client = await WireClient.connect(clientPort);
  await client.create("/persistent", "one");
  await server.stop("SIGKILL");
  server = await serve(args);
  assertMatches(await (await WireClient.connect(clientPort)).getText("/persistent"), "one");
  await server.stop();
  assertMatches(existsSync(`${workDir}/custom/version-2`), true, "data directory exists");
});

for (const [description, args, env] of [
  ["--log-level debug", ["--log-level", "debug"], {}],
  ["LOG_LEVEL=debug", [], { LOG_LEVEL: "debug" }],
] as const)
  await check(`${description} enables debug logging`, async () => {
    const server = await serve(["--port", 0, "--memory", ...args], { env });
    await (await WireClient.connect(server.port)).close();
    await server.stop();
    assertMatches(
      server.log.some(({ level }) => level === "debug"),
      true,
      "a debug line",
    );
  });

await check("serves with positional arguments", async () => {
  const server = await serve([
    "--host",
    "127.0.0.1",
    positionalPort,
    "positional",
    2500,
    7,
    "-Dzookeeper.4lw.commands.whitelist=conf",
  ]);
  const conf = await sendFourLetter(positionalPort, "conf");
  assertMatches([conf.includes("tickTime=2500\n"), conf.includes("maxClientCnxns=7\n")], [true, true], conf);
  await server.stop();
});

await check("serves with a configuration file and -D options", async () => {
  writeFileSync(`${workDir}/zoo.cfg`, "dataDir=by-file\nclientPort=0\nclientPortAddress=127.0.0.1\n");
  const server = await serve(["zoo.cfg", "-Dzookeeper.4lw.commands.whitelist=ruok"]);
  assertMatches(await sendFourLetter(server.port, "ruok"), "imok");
  await server.stop();
});

function checkExitCode(description: string, code: number, args: Arguments): Promise<void> {
  return check(`exits with code ${code} for ${description}`, async () => {
    const result = await run(args);
    assertMatches(result.code, code, `${result.stdout}${result.stderr}: the code`);
  });
}

const occupiedPort = await findFreePortRange(2, ensemblePortOffsets);
const listener = await occupyPort(occupiedPort);
await checkExitCode("a port in use", 1, ["--port", occupiedPort, "--memory"]);
await checkExitCode("an ensemble port in use", 1, [
  "ensemble",
  2,
  "--port",
  occupiedPort,
  "--data-dir",
  "ensemble",
]);
listener.close();
await checkExitCode("an unknown option", 2, ["--nonsense"]);
await checkExitCode("an ensemble of one", 2, ["ensemble", 1]);
await checkExitCode("a missing file argument", 2, ["txnlog"]);
await checkExitCode("a missing transaction log", 1, ["txnlog", "nothing"]);
await checkExitCode("a missing snapshot", 1, ["snapshot", "nothing", "--json"]);
await checkExitCode("an unreachable benchmark target", 1, ["bench", "--server", `127.0.0.1:${closedPort}`]);
await checkExitCode("an unknown workload", 2, ["bench", "--server", `127.0.0.1:${closedPort}`, "nonsense"]);
writeFileSync(`${workDir}/file`, "");
await checkExitCode("a data directory that is a file", 3, ["--port", 0, "--data-dir", "file"]);
mkdirSync(`${workDir}/corrupt/version-2`, { recursive: true });
writeFileSync(
  `${workDir}/corrupt/version-2/log.1`,
  "not a transaction log, but long enough to parse".repeat(20),
);
await checkExitCode("corrupt data", 21, ["--port", 0, "--data-dir", "corrupt"]);

await check("exits with code 20 when the transaction log cannot be written", async () => {
  // Limit the file size to 64 KiB.
  const command = ["bash", "-c", 'ulimit -f 64; exec "$0" "$@"', process.execPath, zabraPath];
  const server = await serve(["--port", 0, "--data-dir", "full", "-Dzookeeper.preAllocSize=16"], { command });
  const client = await WireClient.connect(server.port);
  await client.create("/big", "x".repeat(200_000)).catch(() => undefined);
  assertMatches(await server.exited, 20);
});

await check("bench prints JSON or a table and removes its znodes", async () => {
  const server = await serve(["--port", 0, "--memory"]);
  const args = [
    "bench",
    "--server",
    `127.0.0.1:${server.port}`,
    "--connections",
    2,
    "--outstanding",
    2,
    "--seconds",
    1,
    "--warm-up",
    0,
    "--bytes",
    10,
  ];
  const json = await run([...args, "--json", "get", "multi"]);
  assertMatches(
    json.json().map(({ work }) => work),
    ["get", "multi"],
  );
  for (const row of json.json())
    for (const key of ["perSecond", "requests", "p50Ms", "p99Ms", "maxMs", "generatorCpu"])
      assertMatches(typeof row[key], "number", key);
  const { code, lines } = await run([...args, "set"]);
  assertMatches(
    [code, lines[1].trim().split(/ {2,}/)],
    [0, ["requests/s", "p50 ms", "p99 ms", "max ms", "own CPU"]],
  );
  assertMatches(/^set +[\d,]+ +[\d.]+ +[\d.]+ +[\d.]+ +\d+%/.test(lines[2]), true, lines[2]);
  assertMatches((await (await WireClient.connect(server.port)).children("/")).join(), "zookeeper");
  await server.stop();
});

await check("ensemble starts three servers and stops them on a signal", async () => {
  const port = await findFreePortRange(3, ensemblePortOffsets);
  const ensemble = await serve(["ensemble", 3, "--port", port, "--data-dir", "ensemble"], {
    readyPattern: /^\d +\d+ +leader +\d+ +0x\w+ +\d+$/,
  });
  const lines = ensemble.log.map(({ text }) => text);
  assertMatches(lines[0], `connect string: 127.0.0.1:${port},127.0.0.1:${port + 1},127.0.0.1:${port + 2}`);
  assertMatches(
    lines.some((line) => /^server +port +role +epoch +zxid +process$/.test(line)),
    true,
    "table header",
  );
  // The table can show a leader before the third server has started.
  for (const offset of [0, 1, 2]) await waitUntil("a member to serve", () => getMode(port + offset));
  assertMatches(await sendFourLetter(port, "ruok"), "imok");
  const files = [1, 2, 3].flatMap((sid) =>
    ["zoo.cfg", "myid", "log", "version-2"].map((name) => `ensemble/${sid}/${name}`),
  );
  assertMatches(
    files.filter((file) => !existsSync(`${workDir}/${file}`)),
    [],
  );
  assertMatches(await ensemble.stop(), 0, "the exit code");
});

await check("exits with code 14 when the election port stays in use", async () => {
  const listener = await occupyPort(electionPort);
  writeFile(`${workDir}/member/data/myid`, "1\n");
  const servers = `server.1=127.0.0.1:${quorumPort}:${electionPort}
server.2=${ports.getPeerAddress(2)}
server.3=${ports.getPeerAddress(3)}
`;
  writeFile(
    `${workDir}/member/zoo.cfg`,
    `dataDir=./data
clientPort=${memberPort}
clientPortAddress=127.0.0.1
initLimit=10
syncLimit=5
admin.enableServer=false
${servers}`,
  );
  assertMatches(
    (await run(["zoo.cfg", "-Dzookeeper.electionPortBindRetry=1"], { cwd: `${workDir}/member` })).code,
    14,
  );
  listener.close();
});

await check("survives SIGHUP without a terminal", async () => {
  const server = await serve(["--port", 0, "--memory"]);
  process.kill(server.pid, "SIGHUP");
  await waitUntil("the SIGHUP log line", () => server.log.some(({ msg }) => msg?.includes("SIGHUP")));
  await (await WireClient.connect(server.port)).close();
  assertMatches(await server.stop(), 0);
});

await check("runs a server with the start and serve commands", async () => {
  writeServerConfig("start", "admin.enableServer=false\n4lw.commands.whitelist=ruok\n");
  const server = await serve(["start", "zoo.cfg"], { cwd: `${workDir}/start` });
  const other = await serve(["serve", "--port", 0, "--memory", "-Dzookeeper.admin.enableServer=false"]);
  assertMatches(
    [await sendFourLetter(server.port, "ruok"), await sendFourLetter(other.port, "ruok"), await other.stop()],
    ["imok", "imok", 0],
  );
  await server.stop();
});
