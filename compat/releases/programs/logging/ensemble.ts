/* The startup and election messages that operators search for and test containers wait for. */
import { assertMatches, check } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { stopAll, waitForLogEntry, workDir, writeFile } from "../support/processes.ts";
import {
  findMember,
  formatMonitoring,
  serveEnsemble,
  serveMonitored,
  writeServerConfig,
} from "../support/servers.ts";

const ports = await findFreePortLayout();
writeServerConfig("standalone", formatMonitoring(ports));
const server = await serveMonitored(`${workDir}/standalone`, ports);

// With only two voters, the leader loses its quorum when the follower is killed.
for (const sid of [1, 2, 3]) {
  writeFile(`${workDir}/${sid}/data/myid`, `${sid}\n`);
  writeFile(
    `${workDir}/${sid}/zoo.cfg`,
    `dataDir=./data
tickTime=1000
initLimit=10
syncLimit=5
server.1=${ports.getMemberAddress(1)}
server.2=${ports.getMemberAddress(2)}
server.3=${ports.getMemberAddress(3).replace(";", ":observer;")}
${formatMonitoring(ports.getMember(sid))}`,
  );
}
const servers = await serveEnsemble(workDir, ports);
const leader = findMember(servers, "leader");
const follower = findMember(servers, "follower");

await check("logs ZooKeeper's startup and election messages", async () => {
  for (const text of [
    "binding to port ",
    "ZooKeeper audit is disabled.",
    `Started AdminServer on address 127.0.0.1, port ${server.adminPort} and command URL /commands`,
  ])
    await waitForLogEntry(server, text);
  for (const [member, role] of [
    [leader, "leading"],
    [follower, "following"],
  ] as const)
    for (const text of [
      `${role.toUpperCase()} - LEADER ELECTION TOOK - `,
      `Peer state changed: ${role} - broadcast`,
    ])
      await waitForLogEntry(member, text);
});

for (const line of ["ready: looking for the other servers", "LOOKING: for a leader"])
  await check(`logs "${line}"`, async () =>
    assertMatches(await waitForLogEntry(follower, line), {
      role: "looking",
      sid: String(servers.indexOf(follower) + 1),
    }),
  );

await check("logs FOLLOWING", () => waitForLogEntry(follower, "FOLLOWING"));

await follower.stop("SIGKILL");

for (const line of [
  `server ${servers.indexOf(follower) + 1} is gone`,
  "the role is over",
  "cannot reach server",
])
  await check(`logs "${line}"`, () => waitForLogEntry(leader, line));

await stopAll([server, ...servers]);
