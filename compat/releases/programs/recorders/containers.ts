/*
 * Records containers.tgz and containers.json: the volumes of containers that ran with Confluent's variables,
 * including the marker files of the entry point. All servers were killed.
 */
import { containerArguments, prepareConfluentContainer } from "../support/containers.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { serve, stopAll, workDir, type CommandOptions, type Environment } from "../support/processes.ts";
import { connectAsSuperuser } from "../support/servers.ts";
import { createArchive } from "../support/storedData.ts";
import type { Tree } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("recorded");

/** Runs the containers, writes a znode through `port`, and returns the tree. */
async function populate(containers: readonly CommandOptions[], port: number): Promise<Tree> {
  const servers = await Promise.all(
    containers.map((options) => serve(containerArguments, { ...options, readyPattern: /^/ })),
  );
  const client = await connectAsSuperuser(port);
  await client.create("/app", "on a volume");
  const tree = await client.tree();
  await client.close();
  await stopAll(servers, "SIGKILL");
  return tree;
}

const variables = { ZOOKEEPER_CLIENT_PORT: String(ports.clientPort), ZOO_SUPER_PASSWORD: "secret" };

// Writes logsInLogDir, and a zoo.cfg whose header lets the next start regenerate the file.
const confDir = `${workDir}/twoVolumes/1/conf`;
const twoVolumes = await populate(
  [
    prepareConfluentContainer(
      `${workDir}/twoVolumes`,
      1,
      { ...variables, ZOO_CONF_DIR: confDir, ZOOCFGDIR: confDir },
      ["data", "log"],
    ),
  ],
  ports.clientPort,
);

// Writes logsInDataDir.
const oneVolume = await populate(
  [prepareConfluentContainer(`${workDir}/oneVolume`, 1, variables, ["data"])],
  ports.clientPort,
);

// Confluent's member list with the official image's directories: writes lastMemberLog and mixedVariables.
const memberVariables = [1, 2].map((id): Environment => ({
  ...variables,
  ZOOKEEPER_CLIENT_PORT: String(ports.getMember(id).clientPort),
  ZOOKEEPER_SERVER_ID: String(id),
  ZOOKEEPER_SERVERS: `${ports.getPeerAddress(1)};${ports.getPeerAddress(2)}`,
}));
const members = await populate(
  memberVariables.map((item, index) => prepareConfluentContainer(`${workDir}/members`, index + 1, item)),
  ports.getMember(1).clientPort,
);

await createArchive(`${process.argv[3]}/containers`, ["twoVolumes", "oneVolume", "members"], {
  twoVolumes: { variables, tree: twoVolumes },
  oneVolume: { variables, tree: oneVolume },
  members: { variables: memberVariables, tree: members },
});
