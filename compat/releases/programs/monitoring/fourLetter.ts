/* The formats of the replies to four-letter commands. responseFields.ts checks their fields. */
import { assertMatches, check } from "../support/checks.ts";
import { serve } from "../support/processes.ts";
import { sendFourLetter } from "../support/servers.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

const server = await serve(["--port", 0, "--memory"]);
const client = await WireClient.connect(server.port);
await client.create("/watched", "", { flags: CreateMode.ephemeral });
await client.get("/watched", true);

function checkFormat(command: string, pattern: RegExp): Promise<void> {
  return check(`${command} keeps its format`, async () => {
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
