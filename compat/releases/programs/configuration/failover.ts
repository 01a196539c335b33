/* `zabra.keepConnections` and `zabra.leaderTimeoutMs`, and what members report when they lose voters. */
import { assertMatches, check, requireValue, waitUntil, type Json } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { stopAll, waitForLogEntry, workDir, writeFile } from "../support/processes.ts";
import {
  formatMonitoring,
  getMode,
  readMetric,
  sendFourLetter,
  sendHttp,
  serveMonitored,
  type MonitoredServer,
} from "../support/servers.ts";
import { CreateMode, getErrorCode, WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();

// Members 4 and 5 are observers, so that no election makes them the leader. Without zabra.leaderTimeoutMs,
// syncLimit would leave a silent leader in place for ten minutes.
const sids = [1, 2, 3, 4, 5];
const memberLines = sids.map(
  (sid) => `server.${sid}=${ports.getMemberAddress(sid).replace(";", sid > 3 ? ":observer;" : ";")}\n`,
);
for (const sid of sids) {
  writeFile(`${workDir}/${sid}/data/myid`, `${sid}\n`);
  writeFile(
    `${workDir}/${sid}/zoo.cfg`,
    `dataDir=./data
tickTime=1000
initLimit=600
syncLimit=600
maxSessionTimeout=600000
preAllocSize=16
zabra.leaderTimeoutMs=1500
${sid === 5 ? "zabra.keepConnections=false" : ""}
${memberLines.join("")}${formatMonitoring(ports.getMember(sid))}`,
  );
}

function startMember(sid: number): Promise<MonitoredServer> {
  return serveMonitored(`${workDir}/${sid}`, ports.getMember(sid));
}

const members = await Promise.all(sids.map(startMember));
const [keeping, disconnecting] = members.slice(3);

function waitForLeader(voters: readonly MonitoredServer[]): Promise<MonitoredServer> {
  return waitUntil("a leader with all other voters as followers", async () => {
    const modes = await Promise.all(voters.map(({ clientPort }) => getMode(clientPort)));
    return !modes.includes(undefined) && voters[modes.indexOf("leader")];
  });
}

async function getHealth({ adminPort }: MonitoredServer): Promise<Json> {
  return (await sendHttp(adminPort, "/readyz?format=json")).json;
}

function connect({ clientPort }: MonitoredServer, timeoutMs = 600_000): Promise<WireClient> {
  return waitUntil("a session", () => WireClient.connect(clientPort, { timeoutMs }));
}

/** Kills and restarts the leader. Returns whether a client of each observer kept its connection. */
async function replaceLeader(): Promise<boolean[]> {
  const clients = await Promise.all([connect(keeping), connect(disconnecting)]);
  const leader = await waitForLeader(members.slice(0, 3));
  await leader.stop("SIGKILL");
  const codes = await Promise.all(
    clients.map((client) => getErrorCode(client.create("/item-", "", { flags: CreateMode.sequential }))),
  );
  const index = members.indexOf(leader);
  members[index] = await startMember(sids[index]);
  return codes.map((code) => code === 0);
}

await check("keeps connections through an election unless zabra.keepConnections is false", async () => {
  let isKept = await replaceLeader();
  // A member gives up after a few seconds, which an election can exceed on a busy machine.
  for (let retry = 0; retry < 3 && !isKept[0]; retry++) isKept = await replaceLeader();
  assertMatches(isKept, [true, false]);
  await waitForLogEntry(keeping, "suspending client connections");
  assertMatches((await readMetric(keeping.metricsPort, 'election_connections{key="kept"}')) > 0, true);
});

await stopAll([keeping, disconnecting], "SIGKILL");
const frozen = await waitForLeader(members.slice(0, 3));
const survivors = members.slice(0, 3).filter((member) => member !== frozen);
process.kill(frozen.pid, "SIGSTOP");

await check("replaces a silent leader after zabra.leaderTimeoutMs", async () => {
  await waitForLeader(survivors);
  assertMatches(
    survivors.some(({ log }) => log.some(({ msg }) => msg?.includes("the leader is silent"))),
    true,
    "has the log line",
  );
});

await frozen.stop("SIGKILL");
const leader = await waitForLeader(survivors);
const follower = requireValue(survivors.find((member) => member !== leader));

await check("the leader warns about a missing voter", async () => {
  await waitUntil("the warning", async () =>
    (await getHealth(leader)).warnings.some(({ code }: Json) => code === "voters_missing"),
  );
  assertMatches(await readMetric(leader.metricsPort, 'zabra_health_warning{code="voters_missing"}'), 1);
});

await check("reports the disconnect of a lock holder whose lease was not renewed", async () => {
  const client = await connect(leader, 4000);
  await client.create("/lock", "", { flags: CreateMode.ephemeral });
  process.kill(follower.pid, "SIGSTOP");
  // The client stays active, so only the lease can end its connection.
  await waitUntil("the connection to close", async () => (await getErrorCode(client.get("/lock"))) !== 0);
  await waitForLogEntry(leader, "its lease was not renewed");
  const { lastLeaseDisconnect } = await getHealth(leader);
  assertMatches(
    [
      lastLeaseDisconnect.cause,
      typeof lastLeaseDisconnect.ageMs,
      await readMetric(leader.metricsPort, "lease_disconnects"),
    ],
    ["quorum", "number", 1],
  );
});

await follower.stop("SIGKILL");

await check("hlth and /readyz report a missing quorum without possibleDataLoss", async () => {
  await waitUntil("an election", async () => (await getHealth(leader)).codes.includes("no_leader"));
  const expected = { ready: false, role: "looking", possibleDataLoss: false };
  assertMatches(await getHealth(leader), expected);
  assertMatches(JSON.parse(await sendFourLetter(leader.clientPort, "hlth")), expected);
});

await leader.stop("SIGKILL");
