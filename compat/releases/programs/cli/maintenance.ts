/* `zabra healthcheck`, `status` and `purge`. */
import { readdirSync } from "node:fs";
import { createServer } from "node:http";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { run, serve, workDir, writeFile, type Arguments } from "../support/processes.ts";
import { WireClient } from "../support/wireClient.ts";

const otherClientPort = await findFreePort();
const clientPort = await findFreePort();
const adminPort = await findFreePort();
const unrelatedPort = await findFreePort();
const closedPort = await findFreePort();

/**
 * Returns the exit code, and true if the output contains `text` (otherwise the output). Searches stdout on
 * success and stderr on failure.
 */
async function runAndSearch(args: Arguments, text: string): Promise<[number | null, true | string]> {
  const { code, stdout, stderr } = await run(args);
  return [code, (code === 0 ? stdout : stderr).includes(text) || `${stdout}${stderr}`];
}

function writeConfig(name: string, port: number, settings = ""): string {
  writeFile(
    `${workDir}/${name}.cfg`,
    `dataDir=./${name}
clientPort=${clientPort}
clientPortAddress=127.0.0.1
admin.serverPort=${port}
${settings}`,
  );
  return `${name}.cfg`;
}

const file = writeConfig("standalone", adminPort);

await check("exits with code 1 without a server, and 2 for an invalid file", async () => {
  assertMatches(await runAndSearch(["healthcheck", file], String(adminPort)), [1, true]);
  assertMatches(await runAndSearch(["status", file], String(clientPort)), [1, true]);
  assertMatches(
    await runAndSearch(["healthcheck", writeConfig("bad", adminPort, "tickTime=soon\n")], "tickTime"),
    [2, true],
  );
});

const server = await serve([file]);
await waitUntil("the AdminServer", async () => (await run(["healthcheck", file])).code === 0);

await check("healthcheck prints ready", async () =>
  assertMatches((await run(["healthcheck", file])).stdout, "ready\n"),
);

await check("healthcheck --live prints live", async () =>
  assertMatches((await run(["healthcheck", "--live", file])).stdout, "live\n"),
);

await check("healthcheck takes its target from --host, --port and -D", async () => {
  const otherConfig = writeConfig("elsewhere", closedPort);
  assertMatches(
    await runAndSearch(["healthcheck", "--host", "127.0.0.1", "--port", adminPort, otherConfig], "ready"),
    [0, true],
  );
  assertMatches(
    (await run(["healthcheck", clientPort, "standalone", `-Dzookeeper.admin.serverPort=${adminPort}`]))
      .stdout,
    "ready\n",
  );
});

await check("healthcheck fails if a different server or program responds", async () => {
  writeFile(
    `${workDir}/wrong.cfg`,
    `dataDir=./wrong
clientPort=${otherClientPort}
clientPortAddress=127.0.0.1
admin.serverPort=${adminPort}
`,
  );
  assertMatches(await runAndSearch(["healthcheck", "wrong.cfg"], String(clientPort)), [1, true]);
  const unrelatedServer = createServer((_, response) => response.end("hello")).listen(
    unrelatedPort,
    "127.0.0.1",
  );
  assertMatches(
    await runAndSearch(["healthcheck", writeConfig("unrelated", unrelatedPort)], String(unrelatedPort)),
    [1, true],
  );
  unrelatedServer.close();
});

await check("healthcheck uses the client port if the AdminServer is disabled", async () => {
  assertMatches(
    await runAndSearch(
      ["healthcheck", writeConfig("off", adminPort, "admin.enableServer=false\n")],
      "standalone",
    ),
    [0, true],
  );
});

await check("status prints the mode", async () => {
  const { code, stdout } = await run(["status", file]);
  assertMatches([code, stdout], [0, "Mode: standalone\n"]);
});

await server.stop();

await check("purge keeps at least three snapshots and lists the removed files", async () => {
  writeFile(
    `${workDir}/purged.cfg`,
    `dataDir=./purged
dataLogDir=./purged-logs
clientPort=0
clientPortAddress=127.0.0.1
snapCount=10
preAllocSize=16
`,
  );
  const server = await serve(["purged.cfg"]);
  const client = await WireClient.connect(server.port);
  const snapshots = () =>
    readdirSync(`${workDir}/purged/version-2`).filter((name) => name.startsWith("snapshot."));
  await client.create("/a", "");
  await waitUntil("five snapshots", async () => {
    for (let i = 0; i < 12; i++) await client.set("/a", "");
    return snapshots().length >= 5;
  });
  await client.close();
  await server.stop();
  const before = snapshots().length;
  const { code, lines } = await run(["purge", "purged-logs", "purged", "-n", 3]);
  assertMatches([code, snapshots().length], [0, 3]);
  const removed = lines.filter((line) => /^removed purged\/version-2\/snapshot\.\w+$/.test(line));
  assertMatches(
    [removed.length, lines.every((line) => line.startsWith("removed purged"))],
    [before - 3, true],
  );
  assertMatches(
    [
      (await run(["purge", "purged", "-n", 2])).code,
      (await run(["purge", "purged"])).code,
      (await run(["purge", "nowhere", "-n", 3])).code,
    ],
    [2, 2, 1],
  );
});
