/* The field names and formats in replies to four-letter commands. */
import { assertMatches, release1, waitUntil } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { serve, stopAll, workDir } from "../support/processes.ts";
import {
  fieldSeparator,
  fourLetterCommands,
  parseFourLetterFields,
  standaloneRole,
} from "../support/responseFields.ts";
import { getMode, sendFourLetter } from "../support/servers.ts";
import { extractArchive, readServerTree, readStoredText } from "../support/storedData.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

/** Field names by role and command. Ensemble members also have the fields of a standalone server. */
const recorded: Record<string, Record<string, string>> = JSON.parse(
  readStoredText("release1/four-letter-fields.json"),
);

async function findMissingFields(port: number, role: string, command: string): Promise<string[]> {
  const actual = parseFourLetterFields(await sendFourLetter(port, command));
  // Some fields are named after /watched, which exists only on the standalone server.
  const common = recorded[standaloneRole][command]
    .split(fieldSeparator)
    .filter((name) => !name.includes("_watched_"));
  return [...common, ...recorded[role][command].split(fieldSeparator)].filter(
    (name) => name !== "" && !actual.includes(name),
  );
}

const server = await serve(["--port", 0, "--memory"]);
const client = await WireClient.connect(server.port);
await client.create("/watched", "", { flags: CreateMode.ephemeral });
await client.get("/watched", true);

for (const command of fourLetterCommands)
  await release1.check(`${command} keeps its fields`, async () =>
    assertMatches(await findMissingFields(server.port, standaloneRole, command), []),
  );

function checkFormat(command: string, pattern: RegExp): Promise<void> {
  return release1.check(`${command} keeps its format`, async () => {
    const text = await sendFourLetter(server.port, command);
    assertMatches(pattern.test(text), true, JSON.stringify(text));
  });
}

const { id } = client.session;
await checkFormat("ruok", /^imok$/);
await checkFormat("isro", /^rw$/);
await checkFormat("srvr", /^Zookeeper version: 3\.9\.\d[^\n]*\n(.*\n)*Mode: standalone\nNode count: \d+\n$/);
await checkFormat("mntr", /^zk_version\t3\.9\.[^\n]*\nzk_server_state\tstandalone\n/);
await checkFormat("wchs", /^1 connections watching 1 paths\nTotal watches:1\n/);
await checkFormat("wchc", new RegExp(`^${id}\n\t/watched\n`));
await checkFormat("wchp", new RegExp(`^/watched\n\t${id}\n`));
await checkFormat("dump", new RegExp(`\n${id}:\n\t/watched\n`));
await checkFormat("crst", /^Connection stats reset\.\n$/);
await checkFormat("srst", /^Server stats reset\.\n$/);
await checkFormat("gtmk", /^\d+$/);

await client.close();
await server.stop();

const ports = await reserveStoredPorts("release1");
extractArchive("release1/ensemble");
const servers = await Promise.all([1, 2, 3].map((sid) => serve(["zoo.cfg"], { cwd: `${workDir}/${sid}` })));

for (const sid of [1, 2, 3]) {
  const { clientPort } = ports.getMember(sid);
  const role = await waitUntil(`server ${sid} to serve`, () => getMode(clientPort));
  // Per-namespace metrics appear only after a read.
  await readServerTree(clientPort);
  for (const command of ["conf", "mntr", "srvr", "stat"])
    await release1.check(`${command} keeps its fields on the ${role}`, async () =>
      assertMatches(await findMissingFields(clientPort, role, command), []),
    );
}

await stopAll(servers);
