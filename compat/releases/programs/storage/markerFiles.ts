/*
 * The metadata files next to the data: backup.json, committedZxid, directoryId, initialize, an observer's
 * login file, and members.location.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { containerArguments, prepareContainer, startContainer } from "../support/containers.ts";
import { parsePort, reserveStoredPorts, type ServerPorts } from "../support/ports.ts";
import { run, serve, stopAll, workDir, writeFile, type Arguments } from "../support/processes.ts";
import {
  connectAsSuperuser,
  getMode,
  sendHttp,
  serveMonitored,
  superCredentials,
  type MonitoredServer,
} from "../support/servers.ts";
import { assertSession, assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import { WireClient, type Session, type Tree, type Znode } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("release5");
extractArchive("release5/servers");
const { lone: standalone, three: ensemble, volume } = readRecordedState("release5/servers");
for (const name of ["1", "2", "volumes"])
  cpSync(`${workDir}/${name}`, `${workDir}/copied/${name}`, { recursive: true });

async function assertState(port: number, { tree, session }: { tree: Tree; session: Session }): Promise<void> {
  await assertTree(port, tree);
  await assertSession(port, { ...session, ephemerals: ["/mine"] });
}

const server = await serveMonitored(`${workDir}/lone`, ports);

await check("serves the stored tree and session of a standalone server", () =>
  assertState(server.port, standalone),
);

const env = { ZABRA_CONNECT_STRING: `127.0.0.1:${server.port}` };

async function getExitCode(...args: Arguments): Promise<number | null> {
  return (await run(args, { env })).code;
}

function listBackups(): string[] {
  return readdirSync(`${workDir}/backups`)
    .filter((name) => existsSync(`${workDir}/backups/${name}/backup.json`))
    .sort();
}

const [other, older, newer] = listBackups();

for (const args of [
  ["import", "export.jsonl"],
  ["restore", `backups/${newer}`, "--path", "/app"],
])
  await check(`${args[0]} writes stored data to ZABRA_CONNECT_STRING`, async () => {
    const { code, stderr } = await run([...args, "--yes", "--auth", `digest:${superCredentials}`], { env });
    assertMatches(code, 0, stderr);
    const client = await connectAsSuperuser(server.port);
    const expected = Object.entries<Znode>(ensemble.tree).filter(([path]) => path.startsWith("/app"));
    assertMatches(
      await client.tree("/app"),
      Object.fromEntries(expected.map(([path, { data, acl }]) => [path, { data, acl }])),
    );
    for (const [path] of expected.reverse()) await client.delete(path);
    await client.close();
  });

await check("lists and deletes backups of two different histories", async () => {
  const { code, stdout } = await run(["backup", "backups", "--list"]);
  assertMatches(
    [
      code,
      [other, older, newer].filter((name) => !stdout.includes(name)),
      requireValue(await getExitCode("export", "backups")) > 0,
    ],
    [0, [], true],
  );
  const runBackup = (...args: Arguments) => getExitCode("backup", "backups", ...args);
  assertMatches(
    [
      await runBackup("--delete-backup", older),
      requireValue(await runBackup("--delete-history", other)) > 0,
      listBackups(),
    ],
    [0, true, [other, newer]],
  );
  assertMatches([await runBackup("--delete-history", other, "--force"), listBackups()], [0, [newer]]);
});

async function startMember(sid: number, directory = "."): Promise<MonitoredServer> {
  return {
    ...(await serve(["zoo.cfg"], { cwd: `${workDir}/${directory}/${sid}` })),
    ...ports.getMember(sid),
  };
}

function getMemberMode({ clientPort }: ServerPorts): Promise<string | undefined> {
  return getMode(clientPort);
}

const members = [await startMember(1)];

await check("serves reads without a quorum based on committedZxid", () =>
  waitUntil("read-only mode", async () => (await getMemberMode(members[0])) === "read-only"),
);

members.push(await startMember(2));

await check("elects a leader with two members whose directoryId matches", () =>
  assertState(members[0].clientPort, ensemble),
);

members.push(await startMember(3));

for (const sid of [2, 3])
  await check(`serves the stored tree and session on member ${sid}`, () =>
    assertState(ports.getMember(sid).clientPort, ensemble),
  );

const leader = members[(await Promise.all(members.map(getMemberMode))).indexOf("leader")];

const observer = await serve(
  [
    "observe",
    `127.0.0.1:${leader.clientPort}`,
    "--data-dir",
    "observed",
    "--port",
    0,
    "--admin-port",
    0,
    "--admin-servers",
    "none",
  ],
  { readyPattern: /^/ },
);
const observerPort = Number(new URL(observer.ready.console).port);

await check("zabra observe resumes and authenticates with its login file", async () => {
  const observerCredentials = readFileSync(`${workDir}/observed/login`, "utf8").trim();
  const getStatus = async (command: string, credentials?: string) =>
    (await sendHttp(observerPort, `/commands/${command}`, { credentials })).status;
  assertMatches(
    [Date.parse(observer.ready.time) > 0, observer.ready.login.endsWith("/observed/login")],
    [true, true],
  );
  assertMatches(
    [await getStatus("ruok"), await getStatus("dump"), await getStatus("dump", observerCredentials)],
    [200, 401, 200],
  );
  const client = await WireClient.connect(parsePort(observer.ready.connectString));
  await client.auth("digest", observerCredentials);
  assertMatches((await client.get("/app/own")).stat, ensemble.tree["/app/own"].stat);
});

await check("zabra observe reports its state and ACL counts when it stops", async () => {
  await observer.stop();
  const last = await waitUntil("the last line", () => observer.log.find((entry) => entry.end === "stopped"));
  assertMatches(
    ["time", "state", "aclsCompared", "aclsSkipped"].map((name) => typeof last[name]),
    ["string", "string", "number", "number"],
  );
});

await stopAll([server, ...members], "SIGKILL");

await check("a member with replaced logs needs `initialize` to form a quorum", async () => {
  for (const name of readdirSync(`${workDir}/copied/1/logs/version-2`))
    rmSync(`${workDir}/copied/1/logs/version-2/${name}`);
  const pair = [await startMember(1, "copied"), await startMember(2, "copied")];
  try {
    assertMatches(
      await waitUntil("a mode", () => getMemberMode(pair[1])),
      "read-only",
      "mode of the intact member",
    );
    await pair[0].stop();
    writeFile(`${workDir}/copied/1/data/initialize`, "");
    pair[0] = await startMember(1, "copied");
    await assertTree(pair[0].clientPort, ensemble.tree);
  } finally {
    await stopAll(pair, "SIGKILL");
  }
});

const variables = { ...volume.variables, ZABRA_REPLICAS_FILE: `${workDir}/replicas` };

await check("starts a container whose address matches members.location", async () => {
  const { stop } = await startContainer(`${workDir}/volumes`, 1, variables);
  try {
    await assertTree(ports.getMember(1).clientPort, volume.tree);
  } finally {
    await stop("SIGKILL");
  }
});

await check("requires ZABRA_ADOPT_VOLUMES for volumes from another address", async () => {
  const moved = {
    ...variables,
    ZOO_SERVERS: `server.1=${ports.getMemberAddress(0)}`,
    ZABRA_MEMBER_ADDRESS: ports.getMemberAddress("{ordinal}"),
  };
  const options = prepareContainer(`${workDir}/copied/volumes`, 1, moved);
  assertMatches((await run(containerArguments, { ...options, timeoutMs: 30_000 })).code, 2);
  const { stop } = await startContainer(`${workDir}/copied/volumes`, 1, {
    ...moved,
    ZABRA_ADOPT_VOLUMES: "true",
  });
  assertMatches(
    (await (await connectAsSuperuser(ports.getMember(0).clientPort)).tree("/app"))["/app"],
    volume.tree["/app"],
  );
  await stop("SIGKILL");
});
