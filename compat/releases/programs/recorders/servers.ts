/*
 * Records servers.tgz and servers.json: the directories of a standalone server, an ensemble, an observer
 * and a container, with backups of two histories and an export. `stopped` has the ensemble's directories
 * after a graceful shutdown. All other servers were killed.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { requireValue, waitUntil } from "../support/checks.ts";
import { startContainer } from "../support/containers.ts";
import { reserveStoredPorts, type ServerPorts } from "../support/ports.ts";
import { runSuccessfully, serve, stopAll, workDir, writeFile } from "../support/processes.ts";
import {
  connectAsSuperuser,
  findMember,
  formatMonitoring,
  sendFourLetter,
  serveEnsemble,
  serveMonitored,
  type Member,
} from "../support/servers.ts";
import { createArchive } from "../support/storedData.ts";
import { CreateMode, WireClient, type Session, type Tree } from "../support/wireClient.ts";

const outputDir = process.argv[3];
const ports = await reserveStoredPorts("recorded");

function formatCommonSettings(serverPorts: ServerPorts): string {
  return `dataDir=./data
dataLogDir=./logs
tickTime=1000
maxSessionTimeout=600000
preAllocSize=16
snapCount=12
extendedTypesEnabled=true
zabra.console=true
DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=
${formatMonitoring(serverPorts)}`;
}

/** Creates every type of znode, spread over several logs and snapshots. */
async function populate(client: WireClient, root: string): Promise<void> {
  await client.create(root, "first");
  await client.create(`${root}/own`, "é", { acl: [{ perms: 31, scheme: "auth", id: "" }] });
  await client.create(`${root}/box`, null, { flags: CreateMode.container });
  await client.create(`${root}/timed`, "", { flags: CreateMode.ttl, ttlMs: 2 ** 40 - 1 });
  for (let i = 0; i < 8; i++)
    await client.delete(await client.create(`${root}/item-`, "", { flags: CreateMode.sequential }));
  await client.multi(["create", `${root}/box/in`, Buffer.from([0, 255])], ["set", root, "second"]);
}

async function captureState(client: WireClient): Promise<{ session: Session; tree: Tree }> {
  await client.create("/mine", "", { flags: CreateMode.ephemeral });
  return { session: client.session, tree: await client.tree() };
}

// The standalone server's backup belongs to a different history than the ensemble's backups.

writeFile(
  `${workDir}/standalone/zoo.cfg`,
  `${formatCommonSettings(ports)}clientPort=0\nclientPortAddress=127.0.0.1\n`,
);
const server = await serveMonitored(`${workDir}/standalone`, ports);
const standaloneClient = await connectAsSuperuser(server.port);
await populate(standaloneClient, "/standalone");
const standalone = await captureState(standaloneClient);
await server.stop("SIGKILL");
await runSuccessfully("backup", "backups", "--from", "standalone/data", "--logs", "standalone/logs");

// Write through a follower, in two epochs.

const members = [1, 2, 3].map((sid) => `server.${sid}=${ports.getMemberAddress(sid)}\n`).join("");
for (const sid of [1, 2, 3]) {
  writeFile(`${workDir}/${sid}/data/myid`, `${sid}\n`);
  writeFile(
    `${workDir}/${sid}/zoo.cfg`,
    `${formatCommonSettings(ports.getMember(sid))}initLimit=60
syncLimit=30
readonlymode.enabled=true
${members}`,
  );
}

function connectToFollower(servers: Member[]): Promise<WireClient> {
  return connectAsSuperuser(findMember(servers, "follower").port);
}

async function getZxid(port: number): Promise<string> {
  return requireValue(/^Zxid: (.*)$/m.exec(await sendFourLetter(port, "srvr")))[1];
}

const earlier = await serveEnsemble(workDir, ports);
const first = await connectToFollower(earlier);
await populate(first, "/app");
const stopped = { tree: await first.tree() };
await first.close();
// A member that lags behind would record an earlier zxid, and the next leader would replace its history.
await waitUntil("all members to reach the same zxid", async () => {
  const zxids = await Promise.all(earlier.map(({ port }) => getZxid(port)));
  return zxids.every((item) => item === zxids[0]);
});
await stopAll(earlier);
for (const sid of [1, 2, 3]) cpSync(`${workDir}/${sid}`, `${workDir}/stopped/${sid}`, { recursive: true });
await runSuccessfully("backup", "backups", "--from", "2/data", "--logs", "2/logs");

const servers = await serveEnsemble(workDir, ports);
const client = await connectToFollower(servers);
const args = [
  "observe",
  `127.0.0.1:${servers[0].port}`,
  "--data-dir",
  "observed",
  "--port",
  0,
  "--admin-port",
  0,
  "--admin-servers",
  "none",
  "-Dzookeeper.preAllocSize=16",
];
await (await serve(args, { cwd: workDir, readyPattern: /^/ })).stop();
// The log contains local paths.
writeFileSync(`${workDir}/observed/observe.log`, "");
await client.set("/app", "third");
const ensemble = await captureState(client);
const zxid = await getZxid(findMember(servers, "leader").port);
await waitUntil("committedZxid", () =>
  [1, 2, 3].every(
    (sid) => readFileSync(`${workDir}/${sid}/data/version-2/committedZxid`, "utf8").trim() === zxid,
  ),
);
await stopAll(servers, "SIGKILL");
await runSuccessfully("backup", "backups", "--from", "2/data", "--logs", "2/logs", "--gzip");
await runSuccessfully("export", "2/data", "--logs", "2/logs", "--path", "/app", "--output", "export.jsonl");

const variables = {
  ZOO_SERVERS: `server.1=${ports.getMemberAddress(1)}`,
  ZABRA_MEMBER_ADDRESS: ports.getMemberAddress("{id}"),
  ZOO_SUPER_PASSWORD: "secret",
};
const container = await startContainer(`${workDir}/volumes`, 1, {
  ...variables,
  ZABRA_REPLICAS_FILE: `${workDir}/replicas`,
});
const containerClient = await connectAsSuperuser(ports.getMember(1).clientPort);
await containerClient.create("/app", "on a volume");
const volume = { variables, tree: await containerClient.tree() };
await containerClient.close();
await container.stop("SIGKILL");

await createArchive(
  `${outputDir}/servers`,
  ["standalone", "1", "2", "3", "stopped", "observed", "backups", "export.jsonl", "volumes"],
  { standalone, ensemble, stopped, volume },
);
