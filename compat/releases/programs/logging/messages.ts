/* The log messages of a standalone server that the manual tells operators to search for. */
import { cpSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { run, serve, waitForLogEntry, workDir, zabraPath, type CommandResult } from "../support/processes.ts";
import { writeServerConfig } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

function writeConfig(name: string, text: string): void {
  writeServerConfig(name, `admin.enableServer=false\n${text}`);
}

writeConfig(
  "busy",
  `maxClientCnxns=2
fsync.warningthresholdms=0
request.warningthresholdms=1
jvm.pause.monitor=true
jvm.pause.sleep.time.ms=50
jvm.pause.info-threshold.ms=200
preAllocSize=16
`,
);
const server = await serve(["zoo.cfg"], { cwd: `${workDir}/busy` });
const client = await WireClient.connect(server.port);
await client.create("/a", "");

await check("logs a slow request with its phase", async () => {
  await Promise.all(Array.from({ length: 300 }, () => client.set("/a", "x".repeat(10_000))));
  const line = await waitForLogEntry(server, "slow request:");
  assertMatches(
    [line.level, line.role, /^(disk|quorum|queue|reply)$/.test(line.phase)],
    ["warn", "standalone", true],
    JSON.stringify(line),
  );
});

await check("logs a slow fsync", () => waitForLogEntry(server, "fsync-ing the write ahead log took"));

await check("logs a client that has seen a later zxid", async () => {
  await WireClient.connect(server.port, { lastZxidSeen: 0x7_0000_0000 }).catch(() => undefined);
  await waitForLogEntry(server, "client has seen a later zxid than this server");
});

await check("logs connections above maxClientCnxns", async () => {
  await Promise.allSettled([WireClient.connect(server.port), WireClient.connect(server.port)]);
  await waitForLogEntry(server, "Too many connections");
});

await check("logs a process pause with jvm.pause.monitor", async () => {
  process.kill(server.pid, "SIGSTOP");
  // This delay is the pause that the server must detect.
  await sleep(600);
  process.kill(server.pid, "SIGCONT");
  await waitForLogEntry(server, "stood still");
});

await server.stop("SIGKILL");

await check("logs file descriptor exhaustion", async () => {
  const command = ["bash", "-c", 'ulimit -n 100; exec "$0" "$@"', process.execPath, zabraPath];
  const server = await serve(["--port", 0, "--memory"], { command });
  const clients = await Promise.allSettled(
    Array.from({ length: 120 }, () => WireClient.connect(server.port)),
  );
  await waitForLogEntry(server, "too many open files");
  for (const result of clients) if (result.status === "fulfilled") result.value.disconnect();
  await server.stop();
});

const versionDir = `${workDir}/busy/data/version-2`;
const logName = readdirSync(versionDir).find((name) => name.startsWith("log."));

function runServerIn(name: string): Promise<CommandResult> {
  return run(["zoo.cfg"], { cwd: `${workDir}/${name}` });
}

await check("logs a corrupt transaction log and exits with code 21", async () => {
  cpSync(`${workDir}/busy`, `${workDir}/risk`, { recursive: true });
  const bytes = readFileSync(`${versionDir}/${logName}`);
  writeFileSync(`${workDir}/risk/data/version-2/${logName}`, bytes.fill(0xff, 200_000, 200_040));
  const { code, stdout } = await runServerIn("risk");
  assertMatches([code, stdout.includes("are at risk")], [21, true], stdout);
});

await check("logs a torn transaction log and a data directory in use", async () => {
  const { at } = (await run(["txnlog", "--json", `${versionDir}/${logName}`])).json().at(-1);
  truncateSync(`${versionDir}/${logName}`, at - 5);
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/busy` });
  await waitForLogEntry(server, "torn by a crash");
  const { code, stdout } = await runServerIn("busy");
  assertMatches([code, /data folder .* is in use by another server/.test(stdout)], [3, true], stdout);
  await waitUntil("a snapshot", () => readdirSync(versionDir).some((name) => /^snapshot\.[^0]/.test(name)));
  await server.stop();
});

await check("logs the fallback from a corrupt snapshot", async () => {
  for (const name of readdirSync(versionDir))
    if (/^snapshot\.[^0]/.test(name)) truncateSync(`${versionDir}/${name}`, 100);
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/busy` });
  await waitForLogEntry(server, "cannot be used, the one before it is tried");
  assertMatches(requireValue((await (await WireClient.connect(server.port)).get("/a")).data).length, 10_000);
  await server.stop();
});

await check("logs a failed write to the transaction log", async () => {
  const command = ["bash", "-c", 'ulimit -f 64; exec "$0" "$@"', process.execPath, zabraPath];
  const server = await serve(["--port", 0, "--data-dir", "full", "-Dzookeeper.preAllocSize=16"], { command });
  await (await WireClient.connect(server.port)).create("/big", "x".repeat(200_000)).catch(() => undefined);
  await waitForLogEntry(server, "cannot write the transaction log");
  await server.exited;
});
