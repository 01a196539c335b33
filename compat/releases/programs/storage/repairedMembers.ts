/* An ensemble with a repaired member and a membership newer than zoo.cfg, its backups, and a new repair. */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { run, serve, stopAll, workDir, type ServerProcess } from "../support/processes.ts";
import {
  connectAsSuperuser,
  sendHttp,
  serveEnsemble,
  superCredentials,
  type HttpResponse,
} from "../support/servers.ts";
import { assertSession, assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import type { Znode } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("release4");
extractArchive("release4/servers");
const { tree, sessions } = readRecordedState("release4/servers");

async function readMetric(sid: number, name: string): Promise<number> {
  const lines = (await sendHttp(ports.getMember(sid).metricsPort, "/metrics")).text
    .replaceAll(",}", "}")
    .split("\n");
  return Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
}

function listQuarantineDirs(sid: number): string[] {
  return readdirSync(`${workDir}/${sid}/data`).filter((name) => name.startsWith("before-repair-"));
}

const [quarantineDir] = listQuarantineDirs(1);

await check("zabra doctor reports a repaired member as healthy", async () => {
  const { code, stdout, stderr } = await run(["doctor", "1/data", "--json"]);
  assertMatches([code, JSON.parse(stdout).healthy], [0, true], `${stdout}${stderr}`);
});

const servers = await serveEnsemble(workDir, ports);

await check("prefers the stored membership to the one in zoo.cfg", () => {
  assertMatches(servers.map(({ role }) => role).sort(), ["follower", "follower", "leader"]);
});

for (const [i, { port }] of servers.entries())
  await check(`serves the stored tree on member ${i + 1}`, () => assertTree(port, tree));

await check("resumes a session on the repaired member", async () => {
  await assertSession(servers[0].port, sessions.long);
});

await check("keeps the repair count and the quarantined files", async () => {
  assertMatches(
    [
      await readMetric(1, "zabra_repairs"),
      await readMetric(2, "zabra_repairs"),
      listQuarantineDirs(1),
      readdirSync(`${workDir}/1/data/${quarantineDir}`).length > 0,
    ],
    [1, 0, [quarantineDir], true],
  );
});

const serverArgs = ["--server", `127.0.0.1:${servers[0].port}`, "--auth", `digest:${superCredentials}`];
const [older, newer] = readdirSync(`${workDir}/backups`).sort();

for (const [description, backup, data] of [
  ["a backup of an observer", `backups/${older}`, "first"],
  ["the newest backup in a directory", "backups", "second"],
] as const)
  await check(`restores ${description}`, async () => {
    const client = await connectAsSuperuser(servers[0].port);
    await client.delete("/app/own");
    const { code, stderr } = await run(["restore", backup, "--yes", ...serverArgs]);
    assertMatches(code, 0, stderr);
    const actual = await client.tree("/app");
    await client.close();
    const persistent = Object.entries<Znode>(tree).filter(([path]) => /^\/app\/(?!mine)/.test(path));
    assertMatches(actual, {
      "/app": { data },
      ...Object.fromEntries(persistent.map(([path, { data, acl }]) => [path, { data, acl }])),
    });
  });

await check("backup --keep --quiet silently deletes the oldest stored backup", async () => {
  const { code, stdout, stderr } = await run([
    "backup",
    "backups",
    "--from",
    "3/data",
    "--keep",
    2,
    "--quiet",
  ]);
  const names = readdirSync(`${workDir}/backups`);
  assertMatches(
    [code, stdout, stderr, names.length, names.includes(older), names.includes(newer)],
    [0, "", "", 2, false, true],
  );
});

await stopAll(servers, "SIGKILL");
// Without a readable snapshot, a member's data is corrupt regardless of its logs.
for (const name of readdirSync(`${workDir}/2/data/version-2`))
  if (/^(log|snapshot)\./.test(name))
    writeFileSync(
      `${workDir}/2/data/version-2/${name}`,
      readFileSync(`${workDir}/2/data/version-2/${name}`).fill(0xff, 100, 140),
    );

function startMember(sid: number): Promise<ServerProcess> {
  return serve(["zoo.cfg"], { cwd: `${workDir}/${sid}`, readyPattern: /^/ });
}

function getReadiness(): Promise<HttpResponse> {
  return sendHttp(ports.getMember(2).adminPort, "/readyz?format=json");
}

const started = [await startMember(2)];

await check("reports corrupt data in /readyz and zabra_health_code", async () => {
  await waitUntil("the corruption to be reported", async () =>
    (await getReadiness()).json.codes.includes("damaged"),
  );
  const codes = await waitUntil("the metrics", () =>
    Promise.all(["damaged", "slow_disk"].map((code) => readMetric(2, `zabra_health_code{code="${code}"}`))),
  );
  assertMatches([(await getReadiness()).status, codes], [503, [1, 0]]);
});

started.push(...(await Promise.all([1, 3].map(startMember))));

await check("repairs a corrupt member once the others elect a leader", async () => {
  await waitUntil(
    "a repair",
    async () => (await getReadiness()).status === 200 && (await readMetric(2, "zabra_repairs")) === 1,
    80_000,
  );
  const client = await connectAsSuperuser(ports.getMember(2).clientPort);
  assertMatches(
    [
      await client.getText("/app/repaired"),
      listQuarantineDirs(2).length,
      existsSync(`${workDir}/2/data/version-2/repairs`),
    ],
    ["after the repair", 1, true],
  );
});

await stopAll(started, "SIGKILL");
