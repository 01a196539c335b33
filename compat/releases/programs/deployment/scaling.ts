/* Scaling an ensemble of containers, starting from stored volumes and from empty ones. */
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { containerArguments, prepareContainer, startContainer } from "../support/containers.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { run, stopAll, workDir, writeFile } from "../support/processes.ts";
import { assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("release4");
extractArchive("release4/servers");
const { scaled } = readRecordedState("release4/servers");

async function waitForVoters(port: number, ids: number[]): Promise<void> {
  await waitUntil(
    `voters ${ids.join()}`,
    async () => {
      const client = await WireClient.connect(port);
      const config = await client.getText("/zookeeper/config");
      await client.close();
      return (
        Array.from(config.matchAll(/^server\.(\d+)=.*:participant/gm), ([, id]) => id).join() === ids.join()
      );
    },
    80_000,
  );
}

const replicasEnv = { ZABRA_REPLICAS_FILE: `${workDir}/replicas` };

function getClientPort(id: number): number {
  return ports.getMember(id).clientPort;
}

const containers = await Promise.all(
  [1, 2, 3].map((id) =>
    startContainer(`${workDir}/volumes`, id, {
      ...scaled.variables,
      ...replicasEnv,
      ZOO_SUPER_PASSWORD: "secret",
    }),
  ),
);

await check("starts on volumes that were scaled from two members to three", async () => {
  await Promise.all([1, 2, 3].map((id) => assertTree(getClientPort(id), scaled.tree)));
});

await check("removes a member when ZABRA_REPLICAS_FILE decreases", async () => {
  writeFile(replicasEnv.ZABRA_REPLICAS_FILE, "2\n");
  await waitForVoters(getClientPort(1), [1, 2]);
  assertMatches(await containers[2].stop(), 0);
});

await stopAll(containers, "SIGKILL");

await check("bootstraps and grows with {ordinal} in ZABRA_MEMBER_ADDRESS", async () => {
  const variables = {
    ZOO_SERVERS: `server.1=${ports.getMemberAddress(0)}`,
    ZABRA_MEMBER_ADDRESS: ports.getMemberAddress("{ordinal}"),
    ...replicasEnv,
  };
  writeFile(replicasEnv.ZABRA_REPLICAS_FILE, "1\n");
  const first = await startContainer(`${workDir}/empty`, 1, variables);
  await waitForVoters(getClientPort(0), [1]);
  writeFile(replicasEnv.ZABRA_REPLICAS_FILE, "2\n");
  const second = await startContainer(`${workDir}/empty`, 2, variables);
  await waitForVoters(getClientPort(1), [1, 2]);
  await stopAll([first, second], "SIGKILL");
});

await check("rejects ZABRA_STATEFULSET combined with ZABRA_REPLICAS_FILE", async () => {
  const variables = {
    ZOO_SERVERS: `server.1=${ports.getMemberAddress(1)}`,
    ZABRA_MEMBER_ADDRESS: ports.getMemberAddress("{id}"),
    ZABRA_STATEFULSET: "zookeeper",
    ...replicasEnv,
  };
  const options = prepareContainer(`${workDir}/pods`, 1, variables);
  const { code, stdout, stderr } = await run(containerArguments, { ...options, timeoutMs: 60_000 });
  assertMatches([code, `${stdout}${stderr}`.includes("ZABRA_STATEFULSET")], [2, true], `${stdout}${stderr}`);
});
