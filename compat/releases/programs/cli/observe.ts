/* `zabra observe`: options, JSON output, exit codes and its data directory. */
import { cpSync, existsSync, readFileSync, statSync } from "node:fs";
import { getLoadFactor } from "../../../../test/harness/loadFactor.ts";
import { assertMatches, check, waitUntil, type Json } from "../support/checks.ts";
import { parsePort, reserveStoredPorts } from "../support/ports.ts";
import {
  run,
  serve,
  stopAll,
  workDir,
  writeFile,
  type Arguments,
  type ServerProcess,
} from "../support/processes.ts";
import {
  connectAsSuperuser,
  findMember,
  sendHttp,
  serveEnsemble,
  superCredentials,
} from "../support/servers.ts";
import { extractArchive, readRecordedState } from "../support/storedData.ts";
import { WireClient, type Tree } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("release4");
extractArchive("release4/servers");
const { tree }: { tree: Tree } = readRecordedState("release4/servers");
const ensemble = [1, 2, 3].map((sid) => `127.0.0.1:${ports.getMember(sid).clientPort}`).join();

/** Overrides the default ports, 2181 and 8080. */
function buildArguments(directory: string, ...extraArgs: Arguments): (string | number)[] {
  return [
    "observe",
    ensemble,
    "--data-dir",
    directory,
    "--port",
    0,
    "--admin-port",
    0,
    "--admin-servers",
    "none",
    ...extraArgs,
  ];
}

function observe(args: Arguments): Promise<ServerProcess> {
  return serve(args, { readyPattern: /^/ });
}

function waitForLine(
  { log }: ServerProcess,
  description: string,
  predicate: (line: Json) => boolean,
): Promise<Json> {
  return waitUntil(description, () => log.find(predicate), 80_000);
}

function isZxid(zxid: string): boolean {
  return /^0x[0-9a-f]+$/.test(zxid);
}

await check("exits with code 2 for a usage error and 1 without an ensemble", async () => {
  const standalone = await serve(["--port", 0, "--memory", "-Dzookeeper.admin.enableServer=false"]);
  const failures = [buildArguments("none"), buildArguments("none").with(1, `127.0.0.1:${standalone.port}`)];
  const codes = await Promise.all(
    [["observe"], buildArguments("none", "--for", "soon"), ...failures].map(
      async (args) => (await run(args)).code,
    ),
  );
  await standalone.stop();
  assertMatches([codes, existsSync(`${workDir}/none`)], [[2, 2, 1, 1], false]);
});

const servers = await serveEnsemble(workDir, ports);
const leader = servers.findIndex(({ role }) => role === "leader") + 1;
const follower = findMember(servers, "follower");

// Start this observer early, because its first progress line takes several seconds.
writeFile(`${workDir}/observe.cfg`, "4lw.commands.whitelist=ruok\n");
const options = {
  "--port": ports.clientPort,
  "--admin-port": ports.adminPort,
  "--host": "127.0.0.1",
  "--id": 200,
  "--for": "1h",
  "--max-snapshot": "500m",
  "--config": "observe.cfg",
  "--auth": `digest:${superCredentials}`,
  "--admin-servers": servers.map(({ adminPort }) => `http://127.0.0.1:${adminPort}`).join(),
};
const members = [1, 2, 3].flatMap((sid) => ["--server", `${sid}=${ports.getPeerAddress(sid)}`]);
const observer = await observe(["observe", ensemble, ...Object.entries(options).flat(), ...members]);

cpSync(`${workDir}/observed`, `${workDir}/changed`, { recursive: true });

await check("resumes from a stored directory and stops on SIGINT", async () => {
  const resumed = await observe(buildArguments("observed"));
  const client = await WireClient.connect(parsePort(resumed.ready.connectString));
  // The observer has no superuser, and its member list differs from the ensemble's.
  const readable = Object.entries(tree).filter(([path]) => path.startsWith("/app") && path !== "/app/own");
  for (const [path, { stat }] of readable) assertMatches((await client.get(path)).stat, stat, path);
  assertMatches(
    [await client.get("/app/own").catch(({ code }) => code), resumed.ready.id, await resumed.stop("SIGINT")],
    [-102, 254, 0],
  );
});

await check("exits with code 22 if its directory records a mismatch", async () => {
  const { code, json, stderr } = await run(buildArguments("differed", "--for", "30s"));
  assertMatches(
    [code, json().at(-1), isZxid(json().at(-1).zxid)],
    [22, { event: "different" }, true],
    stderr,
  );
});

await check("exits with code 22 if its tree changed while it was stopped", async () => {
  writeFile(
    `${workDir}/changed/observe.json`,
    JSON.stringify({ ...JSON.parse(readFileSync(`${workDir}/changed/observe.json`, "utf8")), digest: "0x1" }),
  );
  const { code, json, stderr } = await run(buildArguments("changed", "--for", "30s"));
  assertMatches([code, json().at(-1)], [22, { event: "different" }], stderr);
});

await check("exits with code 0 after --for and 1 above --max-snapshot", async () => {
  const [timed, large] = await Promise.all([
    run(buildArguments("timed", "--for", `${Math.ceil(8 * getLoadFactor())}s`, "--id", 201)),
    run(buildArguments("large", "--max-snapshot", "2k", "--id", 202, "--for", "60s")),
  ]);
  assertMatches(
    [timed.code, timed.json().at(-1), large.code],
    [0, { end: "stopped", differ: 0 }, 1],
    `${timed.stderr}${large.stderr}`,
  );
});

await check("prints its addresses and the leader in the first line", async () => {
  const addresses = {
    connectString: `127.0.0.1:${ports.clientPort}`,
    console: `http://127.0.0.1:${ports.adminPort}/`,
  };
  assertMatches(
    [observer.ready, typeof observer.ready.version],
    [{ ...addresses, id: 200, leader, proof: "digests" }, "string"],
  );
  assertMatches((await fetch(addresses.console)).status, 200, "the console");
});

await check("serves reads and rejects writes with NotReadOnly", async () => {
  const [writer, reader] = [
    await connectAsSuperuser(follower.port),
    await WireClient.connect(parsePort(observer.ready.connectString)),
  ];
  await writer.create("/seen", "text");
  assertMatches(String((await waitUntil("the znode", () => reader.get("/seen"))).data), "text");
  assertMatches(
    [await reader.create("/mine", "").catch(({ code }) => code), await writer.children("/")],
    [-119, ["app", "seen", "zookeeper"]],
  );
  await writer.close();
});

await check("reports progress in its output, metrics and hot_paths", async () => {
  const line = await waitForLine(observer, "a progress line", ({ compared }) => compared > 0);
  assertMatches([line, isZxid(line.zxid)], [{ differ: 0 }, true]);
  assertMatches(
    /^# TYPE zabra_compared_total counter\nzabra_compared_total [1-9]/m.test(
      (await sendHttp(ports.adminPort, "/metrics")).text,
    ),
    true,
    "the metric",
  );
  assertMatches(
    (await sendHttp(ports.adminPort, "/commands/hot_paths")).text.includes('"/seen"'),
    true,
    "the path",
  );
});

await check("reports leader and membership changes", async () => {
  await servers[leader - 1].stop("SIGKILL");
  await waitForLine(
    observer,
    "another leader",
    (line) => line.event === "leader" && typeof line.leader === "number" && line.leader !== leader,
  );
  // Demote the killed member to an observer.
  await waitUntil("a reconfiguration", async () =>
    (await connectAsSuperuser(follower.port)).reconfig(
      `server.${leader}=${ports.getMemberAddress(leader).replace(";", ":observer;")}`,
    ),
  );
  assertMatches(await waitForLine(observer, "the members", ({ event }) => event === "members"), {
    voters: [1, 2, 3].filter((sid) => sid !== leader),
  });
});

await check("prints a summary on SIGTERM and leaves a private, usable dataDir", async () => {
  assertMatches(await observer.stop(), 0);
  const last = await waitForLine(observer, "the last line", ({ end }) => end !== undefined);
  assertMatches([last, last.compared > 0], [{ end: "stopped", differ: 0 }, true]);
  assertMatches(
    [
      statSync(`${workDir}/zabra-observe`).mode & 0o777,
      readFileSync(`${workDir}/zabra-observe/myid`, "utf8").trim(),
    ],
    [0o700, "200"],
  );
  const standalone = await serve([
    "--port",
    0,
    "--data-dir",
    "zabra-observe",
    "-Dzookeeper.admin.enableServer=false",
  ]);
  assertMatches(await (await WireClient.connect(standalone.port)).getText("/seen"), "text");
  await standalone.stop();
});

await stopAll(servers, "SIGKILL");
