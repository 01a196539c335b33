/* `zabra doctor`: targets, exit codes, JSON findings and repairs. */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { assertMatches, check, type Json } from "../support/checks.ts";
import { findFreePortLayout, occupyPort } from "../support/ports.ts";
import { killAfter, run, serve, workDir, writeFile, type Arguments } from "../support/processes.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();

/** Runs the doctor in a server's directory, and returns its JSON report with the exit code. */
async function runDoctor(name: string, ...args: Arguments): Promise<Json> {
  const { code, stdout, stderr } = await run(["doctor", ...args, "--json"], { cwd: `${workDir}/${name}` });
  return { code, stderr, ...JSON.parse(stdout || "{}") };
}

function writeConfig(name: string, text = ""): void {
  writeFile(
    `${workDir}/${name}/zoo.cfg`,
    `dataDir=./data
clientPort=${ports.clientPort}
clientPortAddress=127.0.0.1
admin.enableServer=false
preAllocSize=16
${text}`,
  );
}

writeConfig("standalone");
const server = await serve(["zoo.cfg"], { cwd: `${workDir}/standalone` });
const client = await WireClient.connect(server.port);
for (let i = 0; i < 9; i++) await client.create(`/a${i}`, "x".repeat(1000));

for (const [description, target, inUse] of [
  ["zoo.cfg", "zoo.cfg", true],
  ["a dataDir", "data", true],
  ["a running server", `127.0.0.1:${ports.clientPort}`, false],
] as const)
  await check(`reports ${description} as healthy`, async () => {
    const report = await runDoctor("standalone", target);
    assertMatches(report, { code: 0, name: target, healthy: true, inUse, repair: null }, report.stderr);
    assertMatches(
      [
        typeof report.verdict,
        typeof report.state,
        report.findings.some(({ weight }: Json) => weight !== "note"),
      ],
      ["string", "string", false],
    );
  });

await client.close();
await server.stop();

function getVersionDir(name: string): string {
  return `${workDir}/${name}/data/version-2`;
}

function getLogPath(name: string): string {
  return `${getVersionDir(name)}/${readdirSync(getVersionDir(name)).find((item) => item.startsWith("log."))}`;
}

let listener: Server | undefined;
/** For each kind of finding, the exit code and a function that causes it in a copy of the directory. */
const causes: Record<string, [number, (name: string) => unknown]> = {
  "damaged-log": [
    1,
    (name) => writeFileSync(getLogPath(name), readFileSync(getLogPath(name)).fill(0xff, 5000, 5040)),
  ],
  "torn-log": [0, (name) => truncateSync(getLogPath(name), 5000)],
  "damaged-snapshot": [1, (name) => truncateSync(`${getVersionDir(name)}/snapshot.0`, 20)],
  "missing-snapshot": [1, (name) => rmSync(`${getVersionDir(name)}/snapshot.0`)],
  folder: [0, (name) => rmSync(`${workDir}/${name}/data`, { recursive: true })],
  configuration: [1, (name) => writeConfig(name, "tickTime=soon\n")],
  port: [1, async () => (listener = await occupyPort(ports.clientPort))],
};

for (const [kind, [code, cause]] of Object.entries(causes))
  await check(`reports a ${kind} finding and exits with code ${code}`, async () => {
    cpSync(`${workDir}/standalone`, `${workDir}/${kind}`, { recursive: true });
    await cause(kind);
    const report = await runDoctor(kind, "zoo.cfg");
    listener?.close();
    assertMatches(report, { code, healthy: code === 0 }, report.stderr);
    const finding = report.findings.find((item: Json) => item.kind === kind);
    assertMatches(
      [finding !== undefined, finding?.weight === "note", typeof finding?.cause, typeof finding?.loss],
      [true, code === 0, "string", "string"],
    );
    assertMatches(code === 0 || typeof finding.next === "string", true, "has a next step");
  });

await check("exits with code 1 for an unreachable server", async () => {
  const report = await runDoctor("standalone", `127.0.0.1:${ports.clientPort}`);
  assertMatches([report.code, report.findings[0].kind, report.findings[0].weight], [1, "server", "refused"]);
});

await check("--repair requires --yes, keeps a copy and lets the server start", async () => {
  const { repair } = await runDoctor("damaged-log", "data");
  assertMatches(
    [repair.steps[0].kind, typeof repair.steps[0].path, /^0x\w+$/.test(repair.lastZxid)],
    ["cut", "string", true],
  );
  const size = readFileSync(getLogPath("damaged-log")).length;
  assertMatches(
    [
      (await runDoctor("damaged-log", "data", "--repair")).code,
      readFileSync(getLogPath("damaged-log")).length,
    ],
    [1, size],
  );
  assertMatches(await runDoctor("damaged-log", "data", "--repair", "--yes"), {
    code: 0,
    healthy: true,
    findings: [],
    repair: null,
  });
  const [backupDir] = readdirSync(`${workDir}/damaged-log/data`).filter((name) =>
    name.startsWith("before-repair-"),
  );
  assertMatches(readFileSync(`${workDir}/damaged-log/data/${backupDir}/log.1`).length, size);
  const repaired = await serve(["zoo.cfg"], { cwd: `${workDir}/damaged-log` });
  assertMatches(
    (await (await WireClient.connect(repaired.port)).children("/")).includes("a0"),
    true,
    "data before the corruption",
  );
  await repaired.stop();
});

await check("exits with code 2 for a usage error", async () => {
  assertMatches(
    [
      (await run(["doctor"])).code,
      (await run(["doctor", "nothing.cfg"])).code,
      (await run(["doctor", "standalone/data", "--unknown"])).code,
    ],
    [2, 2, 2],
  );
});

await check("reports the deleted log of a running server", async () => {
  writeConfig("deleted");
  const running = await serve(["zoo.cfg"], { cwd: `${workDir}/deleted` });
  await (await WireClient.connect(running.port)).create("/a", "");
  // Keep the server from replacing the log with a snapshot before the doctor looks.
  mkdirSync(`${getVersionDir("deleted")}/snapshot.2.tmp`);
  rmSync(getLogPath("deleted"));
  const report = await killAfter([running], runDoctor("deleted", "zoo.cfg"));
  assertMatches(
    [report.code, report.findings.some(({ kind }: Json) => kind === "missing-log")],
    [1, true],
    report.stderr,
  );
});
