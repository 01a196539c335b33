/* Data directories of killed servers: znodes, ACLs, sessions, quotas, epochs and membership. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { gunzipSync } from "node:zlib";
import { assertMatches, check, waitUntil, type Json } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { run, serve, stopAll, workDir } from "../support/processes.ts";
import { getMode } from "../support/servers.ts";
import { assertSession, extractArchive, readRecordedState, readServerTree } from "../support/storedData.ts";
import { CreateMode, getErrorCode, WireClient, type Tree } from "../support/wireClient.ts";

/** Like `assertTree`, but allows new system znodes under /zookeeper. */
async function assertUserTree(port: number, { tree }: { tree: Tree }, credentials: string): Promise<void> {
  const actual = await readServerTree(port, credentials);
  assertMatches(actual, tree, "the tree");
  const unexpected = Object.keys(actual).filter((path) => !(path in tree) && !path.startsWith("/zookeeper/"));
  assertMatches(unexpected, [], "unexpected znodes");
}

const standalone = readRecordedState("release1/standalone");
const cwd = extractArchive("release1/standalone", `${workDir}/standalone`);
const server = await serve(["zoo.cfg"], { cwd });

await check("opens the data directory of a killed standalone server", () => {
  return assertUserTree(server.port, standalone, "tom:secret");
});

await check("keeps ACLs, quotas and sequence numbers", async () => {
  const client = await WireClient.connect(server.port);
  assertMatches(
    [await getErrorCode(client.get("/acl/auth")), await getErrorCode(client.set("/acl/sasl", ""))],
    [-102, -102],
  );
  assertMatches(await getErrorCode(client.create("/limited/c", "x".repeat(100))), -125);
  assertMatches(
    await client.create("/plain/item-", "", { flags: CreateMode.sequential }),
    "/plain/item-0000000008",
  );
  await client.close();
});

await check("expires an abandoned session and deletes its ephemeral znode", async () => {
  const client = await WireClient.connect(server.port);
  await waitUntil(
    "/live/short to be deleted",
    async () => !(await client.children("/live")).includes("short"),
  );
  await client.close();
});

await check("resumes a session with its ephemeral znodes", async () => {
  await assertSession(server.port, standalone.sessions.long);
});

await server.stop();

// Remove the newest snapshots one format at a time, so that the server replays more of the logs.
const trimmedDir = extractArchive("release1/standalone", `${workDir}/older`);

for (const [newest, newerPattern] of [
  ["snappy", /snapshot\.[0-9a-f]+$/],
  ["gz", /\.snappy$/],
  ["empty", /snapshot\.[^0].*\.gz$/],
] as const)
  await check(`recovers the tree from the ${newest} snapshot and the logs`, async () => {
    for (const name of readdirSync(`${trimmedDir}/data/version-2`))
      if (newerPattern.test(name)) rmSync(`${trimmedDir}/data/version-2/${name}`);
    // Use a copy, because the server may write new snapshots and logs.
    execFileSync("cp", ["-r", trimmedDir, `${workDir}/from-${newest}`]);
    const server = await serve(["zoo.cfg"], { cwd: `${workDir}/from-${newest}` });
    await assertUserTree(server.port, standalone, "tom:secret");
    await server.stop();
  });

/** Splits a dump at the header row of each file. */
function groupByFile(rows: Json[]): Record<string, Json[]> {
  const rowsByFile: Record<string, Json[]> = {};
  let current: Json[] = [];
  for (const row of rows) {
    if (row.file !== undefined && row.size !== undefined) current = rowsByFile[row.file] = [];
    current.push(row);
  }
  return rowsByFile;
}

const recordedRows = gunzipSync(readFileSync("data/release1/standalone-dump.jsonl.gz"))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line));
const dumpDir = extractArchive("release1/standalone", `${workDir}/printed`);

for (const [command, directory] of [
  ["txnlog", "logs"],
  ["snapshot", "data"],
]) {
  const names = readdirSync(`${dumpDir}/${directory}/version-2`)
    .map((name) => `${directory}/version-2/${name}`)
    .sort();
  await check(`zabra ${command} --json prints the recorded rows`, async () => {
    const rows = (await run([command, "--json", ...names], { cwd: dumpDir })).json();
    const [actual, before] = [groupByFile(rows), groupByFile(recordedRows)];
    for (const name of names.map((path) => basename(path))) assertMatches(actual[name], before[name], name);
  });
}

await check("zabra txnlog and snapshot keep their text formats", async () => {
  const log = await run(["txnlog", "logs/version-2/log.1"], { cwd: dumpDir });
  assertMatches(
    /^\S+Z session 0x\w+ cxid \d+ zxid 0x\w+ create \/plain data 9 bytes "some text" acl cdrwa:world:anyone .*digest 0x\w+$/m.test(
      log.stdout,
    ),
    true,
    log.stdout.slice(0, 500),
  );
  const uncompressed = readdirSync(`${dumpDir}/data/version-2`).find((name) =>
    /^snapshot\.[0-9a-f]+$/.test(name),
  );
  const snapshot = await run(["snapshot", `data/version-2/${uncompressed}`], { cwd: dumpDir });
  assertMatches(
    /^\/plain data 9 bytes "some text" aclId -?\d+ czxid 0x\w+ mzxid 0x\w+ ctime \d+ mtime \d+ version 0 cversion \d+ /m.test(
      snapshot.stdout,
    ),
    true,
    snapshot.stdout.slice(0, 500),
  );
});

const ports = await reserveStoredPorts("release1");
const clientPorts = [1, 2, 3].map((sid) => ports.getMember(sid).clientPort);
const ensemble = readRecordedState("release1/ensemble");
const ensembleDir = extractArchive("release1/ensemble", `${workDir}/ensemble`);

function readEpochs(): number[] {
  return [1, 2, 3].map((sid) =>
    Number(readFileSync(`${ensembleDir}/${sid}/data/version-2/currentEpoch`, "utf8")),
  );
}

const before = readEpochs();
const servers = await Promise.all(
  [1, 2, 3].map((sid) => serve(["zoo.cfg"], { cwd: `${ensembleDir}/${sid}` })),
);
const roles = await Promise.all(
  clientPorts.map((port) => waitUntil(`a role on port ${port}`, () => getMode(port))),
);

await check("elects a leader in a later epoch and keeps the reconfigured roles", () => {
  assertMatches(roles.toSorted(), ["follower", "leader", "observer"]);
  assertMatches(roles[2], "observer");
  assertMatches(
    readEpochs().map((epoch, i) => epoch > before[i]),
    [true, true, true],
    "later epochs",
  );
});

for (const [i, port] of clientPorts.entries())
  await check(`serves the stored tree on member ${i + 1}`, () =>
    assertUserTree(port, ensemble, "super:secret"),
  );

await check("resumes a session on another member", async () => {
  const client = await WireClient.connect(clientPorts[0], {
    session: ensemble.sessions.long,
    timeoutMs: 600_000,
  });
  assertMatches(
    [client.session.id, await client.ephemerals()],
    [ensemble.sessions.long.id, ensemble.sessions.long.ephemerals],
  );
  await client.close();
});

await stopAll(servers);
