/*
 * The volumes of containers with Confluent's variables, and the entry point's marker files: logsInLogDir,
 * logsInDataDir, lastMemberLog, mixedVariables, joinEnsemble and the header of a generated zoo.cfg.
 */
import { appendFileSync, cpSync, rmSync } from "node:fs";
import { assertMatches, check } from "../support/checks.ts";
import {
  canIsolateImagePaths,
  containerArguments,
  prepareConfluentContainer,
  readGeneratedConfig,
  type ConfluentVolume,
} from "../support/containers.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import {
  killAfter,
  run,
  serve,
  workDir,
  writeFile,
  type CommandOptions,
  type Environment,
} from "../support/processes.ts";
import { assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import type { Tree } from "../support/wireClient.ts";

/** The directory in data/. The program runs once for each release that the recorders have written. */
const release = process.argv[3];
const { twoVolumes, oneVolume, members } = readRecordedState(`${release}/containers`);
const bothVolumes: ConfluentVolume[] = ["data", "log"];
let copyCount = 0;

/** Returns a new copy of one service's stored volumes. */
function extractVolumes(service: "twoVolumes" | "oneVolume" | "members"): string {
  return `${extractArchive(`${release}/containers`, `${workDir}/${++copyCount}`)}/${service}`;
}

async function assertServes(containers: readonly CommandOptions[], port: number, tree: Tree): Promise<void> {
  const servers = await Promise.all(
    containers.map((options) => serve(containerArguments, { ...options, readyPattern: /^/ })),
  );
  await killAfter(servers, assertTree(port, tree));
}

/** Returns the exit code of the entry point, which is 0 if it would start the server. */
async function runEntryPoint(container: CommandOptions): Promise<number | null> {
  return (await run(["true"], container)).code;
}

async function checkStandaloneVolumes(clientPort: number): Promise<void> {
  await check("serves the data in Confluent's two volumes", () =>
    assertServes(
      [prepareConfluentContainer(extractVolumes("twoVolumes"), 1, twoVolumes.variables, bothVolumes)],
      clientPort,
      twoVolumes.tree,
    ),
  );

  await check("keeps using the logs in Confluent's data volume if a log volume is added", () =>
    assertServes(
      [prepareConfluentContainer(extractVolumes("oneVolume"), 1, oneVolume.variables, bothVolumes)],
      clientPort,
      oneVolume.tree,
    ),
  );

  for (const [marker, service, logs, volumes, exitCode] of [
    // The marker shows that the logs were there, so their loss needs the override.
    ["logsInLogDir", "twoVolumes", "log/version-2", bothVolumes, 2],
    ["logsInDataDir", "oneVolume", "data/version-2/log.1", ["data"], 0],
  ] as const)
    await check(
      `checks for missing logs with and without ${marker}, unless ZABRA_ACCEPT_MISSING_LOGS is set`,
      async () => {
        const directory = extractVolumes(service);
        const start = (variables?: Environment): Promise<number | null> =>
          runEntryPoint(
            prepareConfluentContainer(directory, 1, { ...twoVolumes.variables, ...variables }, volumes),
          );
        rmSync(`${directory}/1/${logs}`, { recursive: true });
        assertMatches(await start(), exitCode, "with the marker");
        rmSync(`${directory}/1/data/${marker}`);
        assertMatches([await start(), await start({ ZABRA_ACCEPT_MISSING_LOGS: "true" })], [2, 0]);
      },
    );

  await check("regenerates a stored zoo.cfg unless it was edited", async () => {
    const ticks: string[] = [];
    for (const edit of ["", "tickTime=1234\n"]) {
      const directory = extractVolumes("twoVolumes");
      appendFileSync(`${directory}/1/conf/zoo.cfg`, edit);
      const variables = {
        ...twoVolumes.variables,
        ZOO_CONF_DIR: `${directory}/1/conf`,
        ZOOKEEPER_TICK_TIME: "700",
      };
      ticks.push(
        (await readGeneratedConfig(prepareConfluentContainer(directory, 1, variables, bothVolumes))).tickTime,
      );
    }
    assertMatches(ticks, ["700", "1234"]);
  });
}

function prepareMember(directory: string, id: number, variables?: Environment): CommandOptions {
  return prepareConfluentContainer(directory, id, { ...members.variables[id - 1], ...variables });
}

async function checkMemberVolumes(clientPort: number): Promise<void> {
  await check("serves the data of Confluent's members, and keeps lastMemberLog current", async () => {
    const directory = extractVolumes("members");
    await assertServes(
      [1, 2].map((id) => prepareMember(directory, id)),
      clientPort,
      members.tree,
    );
    assertMatches(await runEntryPoint(prepareMember(directory, 1)), 0, "the next start");
  });

  await check("rejects a log that is newer than lastMemberLog until that file is deleted", async () => {
    const directory = extractVolumes("members");
    const logs = `${directory}/1/datalog/version-2`;
    cpSync(`${logs}/log.100000001`, `${logs}/log.100000009`);
    assertMatches(await runEntryPoint(prepareMember(directory, 1)), 2, "with the file");
    rmSync(`${directory}/1/data/lastMemberLog`);
    assertMatches(await runEntryPoint(prepareMember(directory, 1)), 0, "without the file");
  });

  await check("applies another image's port to existing data only with mixedVariables", async () => {
    const directory = extractVolumes("members");
    assertMatches((await readGeneratedConfig(prepareMember(directory, 1))).clientPort, String(clientPort));
    rmSync(`${directory}/1/data/mixedVariables`);
    assertMatches((await readGeneratedConfig(prepareMember(directory, 1))).clientPort, "2181");
  });

  await check("lets standalone data join another image's ensemble only with joinEnsemble", async () => {
    const directory = extractVolumes("oneVolume");
    const container = prepareMember(directory, 1, { ZOO_DATA_LOG_DIR: `${directory}/1/data` });
    assertMatches(await runEntryPoint(container), 2, "without the file");
    writeFile(`${directory}/1/data/joinEnsemble`, "");
    assertMatches(await runEntryPoint(container), 0, "with the file");
  });
}

if (canIsolateImagePaths()) {
  const ports = await reserveStoredPorts("recorded");
  await checkStandaloneVolumes(ports.clientPort);
  await checkMemberVolumes(ports.getMember(1).clientPort);
}
