/*
 * The data of servers and tools, and the files that let a member vote although its log directory has changed:
 * newestLog after a crash, and finalSnapshot.* and currentEpoch.tmp after a graceful shutdown.
 */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { startContainer } from "../support/containers.ts";
import { parsePort, reserveStoredPorts } from "../support/ports.ts";
import {
  killAfter,
  run,
  runSuccessfully,
  serve,
  stopAll,
  workDir,
  writeFile,
  type ServerProcess,
} from "../support/processes.ts";
import {
  connectAsSuperuser,
  getMode,
  sendHttp,
  superCredentials,
  type HttpResponse,
} from "../support/servers.ts";
import { assertSession, assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import { WireClient, type Session, type Tree, type Znode } from "../support/wireClient.ts";

/** The directory in data/. The program runs once for each release that the recorders have written. */
const release = process.argv[3];
const ports = await reserveStoredPorts("recorded");
extractArchive(`${release}/servers`);
const { standalone, ensemble, stopped, volume } = readRecordedState(`${release}/servers`);

function copyMembers(source: string, target: string): void {
  for (const sid of [1, 2, 3])
    cpSync(`${workDir}/${source}/${sid}`, `${workDir}/${target}/${sid}`, { recursive: true });
}

function emptyLogDirectory(member: string): void {
  const directory = `${workDir}/${member}/logs/version-2`;
  for (const name of readdirSync(directory)) rmSync(`${directory}/${name}`);
}

copyMembers(".", "withoutId");
copyMembers(".", "withoutNewestLog");
copyMembers("stopped", "withoutLogs");
copyMembers("stopped", "initialized");

/** Runs `body` while the given members of the ensemble in `directory` are running. */
async function withMembers(
  directory: string,
  sids: readonly number[],
  body: () => Promise<unknown>,
): Promise<void> {
  const servers: ServerProcess[] = [];
  try {
    for (const sid of sids) servers.push(await serve(["zoo.cfg"], { cwd: `${workDir}/${directory}/${sid}` }));
    await body();
  } finally {
    await stopAll(servers, "SIGKILL");
  }
}

/** Asserts that the members form a quorum, and that each serves the tree. */
async function assertQuorum(sids: readonly number[], tree: Tree): Promise<void> {
  for (const sid of sids) {
    const { clientPort } = ports.getMember(sid);
    await waitUntil(`server ${sid} to join a quorum`, async () =>
      /^(leader|follower)$/.test((await getMode(clientPort)) ?? ""),
    );
    await assertTree(clientPort, tree);
  }
}

function getReadiness(sid: number): Promise<HttpResponse> {
  return sendHttp(ports.getMember(sid).adminPort, "/readyz?format=json");
}

function assertOwnsEphemeral(port: number, session: Session): Promise<void> {
  return assertSession(port, { ...session, ephemerals: ["/mine"] });
}

const server = await serve(["zoo.cfg"], { cwd: `${workDir}/standalone` });

await check("serves the stored tree and session of a standalone server", async () => {
  await assertTree(server.port, standalone.tree);
  await assertOwnsEphemeral(server.port, standalone.session);
});

const backups = readdirSync(`${workDir}/backups`).sort();

for (const [description, args, tree] of [
  ["an export", ["import", "export.jsonl"], ensemble.tree],
  ["a backup of a stopped member", ["restore", `backups/${backups[1]}`, "--path", "/app"], stopped.tree],
  ["a compressed backup", ["restore", `backups/${backups[2]}`, "--path", "/app"], ensemble.tree],
] as const)
  await check(`writes ${description} to a server`, async () => {
    await runSuccessfully(
      ...args,
      "--yes",
      "--server",
      `127.0.0.1:${server.port}`,
      "--auth",
      `digest:${superCredentials}`,
    );
    const client = await connectAsSuperuser(server.port);
    const expected = Object.entries<Znode>(tree).filter(([path]) => path.startsWith("/app"));
    assertMatches(
      await client.tree("/app"),
      Object.fromEntries(expected.map(([path, { data, acl }]) => [path, { data, acl }])),
    );
    for (const [path] of expected.reverse()) await client.delete(path);
    await client.close();
  });

await server.stop("SIGKILL");

await check("lists the stored backups as intact", async () => {
  const { stdout } = await runSuccessfully("backup", "backups", "--list");
  assertMatches(
    [backups.filter((name) => !stdout.includes(name)), /INCOMPLETE|CORRUPT/.test(stdout)],
    [[], false],
    stdout,
  );
});

await withMembers(".", [1, 2, 3], async () => {
  await check("serves the stored tree and session of a killed ensemble", async () => {
    await assertQuorum([1, 2, 3], ensemble.tree);
    await assertOwnsEphemeral(ports.getMember(1).clientPort, ensemble.session);
  });

  await check("zabra observe resumes from its stored directory", async () => {
    const credentials = readFileSync(`${workDir}/observed/login`, "utf8").trim();
    const options = "--data-dir observed --port 0 --admin-port 0 --admin-servers none".split(" ");
    const observer = await serve(["observe", `127.0.0.1:${ports.getMember(1).clientPort}`, ...options], {
      readyPattern: /^/,
    });
    const client = await WireClient.connect(parsePort(observer.ready.connectString));
    await client.auth("digest", credentials);
    assertMatches((await client.get("/app/own")).stat, ensemble.tree["/app/own"].stat);
    await observer.stop("SIGKILL");
  });
});

await check("starts a container on the stored volumes", async () => {
  const variables = { ...volume.variables, ZABRA_REPLICAS_FILE: `${workDir}/replicas` };
  const container = await startContainer(`${workDir}/volumes`, 1, variables);
  await killAfter([container], assertTree(ports.getMember(1).clientPort, volume.tree));
});

await check("members without directoryId vote if their logs end with newestLog", async () => {
  for (const sid of [1, 2]) rmSync(`${workDir}/withoutId/${sid}/logs/version-2/directoryId`);
  await withMembers("withoutId", [1, 2], () => assertQuorum([1, 2], ensemble.tree));
});

async function getBackupExitCode(directory: string): Promise<number | null> {
  return (
    await run([
      "backup",
      `${directory}/backups`,
      "--from",
      `${directory}/data`,
      "--logs",
      `${directory}/logs`,
    ])
  ).code;
}

await check("backup --from fails if --logs lacks the log that newestLog names", async () => {
  const member = "withoutNewestLog/1";
  assertMatches(await getBackupExitCode(member), 0, "with the log");
  const newestLog = readFileSync(`${workDir}/${member}/data/version-2/newestLog`, "utf8").trim();
  rmSync(`${workDir}/${member}/logs/version-2/${newestLog}`);
  assertMatches(await getBackupExitCode(member), 1, "without the log");
});

await check("backup --from fails if a standalone server's --logs is empty", async () => {
  emptyLogDirectory("standalone");
  assertMatches(await getBackupExitCode("standalone"), 2);
});

await check("reports possibleDataLoss if logs are missing after a crash", async () => {
  emptyLogDirectory("withoutNewestLog/2");
  await withMembers("withoutNewestLog", [2], () =>
    waitUntil("the field", async () => (await getReadiness(2)).json.possibleDataLoss === true),
  );
});

await check("is not ready in read-only mode without local sessions", () =>
  withMembers("withoutNewestLog", [3], async () => {
    await waitUntil(
      "read-only mode",
      async () => (await getMode(ports.getMember(3).clientPort)) === "read-only",
    );
    const { status, json } = await getReadiness(3);
    assertMatches(
      [status, json.codes.includes("read_only"), json.codes.includes("clients_not_served")],
      [503, true, true],
    );
  }),
);

await check("serves the stored tree after a graceful shutdown", () =>
  withMembers("stopped", [1, 3], () => assertQuorum([1, 3], stopped.tree)),
);

// Member 3 has no final snapshot, because its last regular snapshot is at the zxid of the shutdown.
await check("members without logs vote after a graceful shutdown, and lose nothing", async () => {
  for (const sid of [2, 3]) emptyLogDirectory(`withoutLogs/${sid}`);
  await withMembers("withoutLogs", [2, 3], () => assertQuorum([2, 3], stopped.tree));
});

await check("keeps a final snapshot that `initialize` overrides as unused-snapshot.<zxid>", async () => {
  emptyLogDirectory("initialized/1");
  writeFile(`${workDir}/initialized/1/data/initialize`, "");
  await withMembers("initialized", [1], () =>
    waitUntil("the file", () =>
      existsSync(`${workDir}/initialized/1/data/version-2/unused-snapshot.100000017`),
    ),
  );
});
