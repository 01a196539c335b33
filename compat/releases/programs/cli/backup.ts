/* `zabra backup`, `restore`, `export` and `import`. storage/backups.ts covers files from earlier releases. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil, type Json } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import {
  run,
  runSuccessfully,
  serve,
  workDir,
  writeFile,
  zabraPath,
  type Arguments,
} from "../support/processes.ts";
import {
  formatMonitoring,
  serveMonitored,
  superCredentials,
  superDigestSetting,
  writeServerConfig,
} from "../support/servers.ts";
import { extractArchive } from "../support/storedData.ts";
import { WireClient } from "../support/wireClient.ts";

const closedPort = await findFreePort();
const ports = await findFreePortLayout();
extractArchive("release3/backups");

function parseJsonLines(text: string): Json[] {
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

writeServerConfig(
  "standalone",
  `preAllocSize=16
maxSessionTimeout=600000
${superDigestSetting}
${formatMonitoring(ports)}`,
);
const server = await serveMonitored(`${workDir}/standalone`, ports);
const adminUrl = `http://127.0.0.1:${ports.adminPort}`;
const serverArgs = ["--server", `127.0.0.1:${server.port}`];
writeFile(`${workDir}/credentials`, `digest:${superCredentials}\n`);
const client = await WireClient.connect(server.port, { timeoutMs: 600_000 });
await client.create("/a", "one");

await check("backup copies from an AdminServer or directory and prints the path", async () => {
  const paths: string[] = [];
  for (const args of [
    ["--from", adminUrl],
    ["--from", adminUrl, "--gzip"],
    ["--from", "standalone/data", "--keep", 2],
  ])
    paths.push((await runSuccessfully("backup", "new", ...args, "--auth-file", "credentials")).stdout.trim());
  assertMatches(
    paths.map((path) => path.startsWith("new/")),
    [true, true, true],
    paths.join(),
  );
  assertMatches(
    readdirSync(`${workDir}/new`).sort(),
    paths
      .slice(1)
      .map((path) => path.slice(4))
      .sort(),
  );
  assertMatches(
    readdirSync(`${workDir}/${paths[1]}/version-2`).some((name) => /^snapshot\.\w+\.gz$/.test(name)),
    true,
    "a compressed snapshot",
  );
  assertMatches(
    readdirSync(`${workDir}/${paths[2]}/version-2`).some((name) => /^log\.\w+$/.test(name)),
    true,
    "a log",
  );
});

await check("backup --every repeats until it receives a signal", async () => {
  const scheduler = await serve(
    ["backup", "every", "--every", "1s", "--from", adminUrl, "--auth-file", "credentials"],
    { readyPattern: /^every\// },
  );
  await waitUntil(
    "a second backup",
    () => scheduler.log.filter(({ text }) => text?.startsWith("every/")).length > 1,
  );
  assertMatches(await scheduler.stop(), 0);
});

await check("export reads from an AdminServer or a client port", async () => {
  for (const args of [[adminUrl, "--auth-file", "credentials"], serverArgs])
    assertMatches(
      parseJsonLines((await runSuccessfully("export", ...args)).stdout).find(({ path }) => path === "/a"),
      { path: "/a", data: "one" },
    );
  await runSuccessfully("export", "--output", "a.jsonl", "--path", "/a", ...serverArgs);
  assertMatches(parseJsonLines(readFileSync(`${workDir}/a.jsonl`, "utf8")), [{ path: "/a", data: "one" }]);
});

await check("import reads stdin and leaves other znodes unchanged", async () => {
  writeFile(
    `${workDir}/some.jsonl`,
    '{"path":"/b/c","data":"new","acl":["world:anyone:r"]}\n{"path":"/d","base64":"AAH/"}\n',
  );
  const { code, stderr } = await run(["import", "-", "--yes", ...serverArgs], {
    command: ["bash", "-c", 'exec "$0" "$@" <some.jsonl', process.execPath, zabraPath],
  });
  assertMatches(code, 0, stderr);
  assertMatches(
    [await client.getText("/a"), await client.getText("/b/c"), (await client.getAcl("/b/c"))[0].perms],
    ["one", "new", 1],
  );
});

await check("restore and import require --yes without a terminal", async () => {
  await client.set("/a", "two");
  assertMatches(
    [
      (await run(["restore", "new", ...serverArgs])).code,
      (await run(["import", "a.jsonl", ...serverArgs])).code,
      await client.getText("/a"),
    ],
    [1, 1, "two"],
  );
});

await check("restore copies another server without disconnecting clients", async () => {
  const other = await serve([
    "--port",
    0,
    "--memory",
    `-Dzookeeper.${superDigestSetting}`,
    "-Dzookeeper.extendedTypesEnabled=true",
  ]);
  const connectedClient = await WireClient.connect(other.port);
  await runSuccessfully(
    "restore",
    adminUrl,
    "--yes",
    "--server",
    `127.0.0.1:${other.port}`,
    "--auth",
    `digest:${superCredentials}`,
  );
  assertMatches(await connectedClient.getText("/a"), "two");
  await other.stop();
});

await check("exits with code 2 for invalid input and 1 for a failed operation", async () => {
  writeFile(`${workDir}/bad.jsonl`, '{"path":"a"}\n');
  const usageErrors = [
    ["backup"],
    ["backup", "x", "--unknown"],
    ["restore"],
    ["restore", "nowhere", ...serverArgs],
    ["import"],
    ["import", "bad.jsonl", "--yes", ...serverArgs],
  ];
  assertMatches(
    await Promise.all(usageErrors.map(async (args) => (await run(args)).code)),
    usageErrors.map(() => 2),
  );
  const failures = [
    ["backup", "x", "--from", adminUrl],
    ["backup", "x", "--from", `http://127.0.0.1:${closedPort}`],
    ["restore", "backups", "--path", "/none", ...serverArgs],
    ["export", "zipped", "--zxid", "0x3"],
  ];
  assertMatches(
    await Promise.all(failures.map(async (args) => (await run(args)).code)),
    failures.map(() => 1),
  );
  assertMatches(
    existsSync(`${workDir}/x`) && readdirSync(`${workDir}/x`).length > 0,
    false,
    "a failed backup left files",
  );
});

await check("import reads gzip and keeps the data if a line has none", async () => {
  await client.set("/a", "text");
  writeFile(`${workDir}/some.jsonl.gz`, gzipSync('{"path":"/a","acl":["world:anyone:cdrw"]}\n'));
  const { code, stderr } = await run(["import", "some.jsonl.gz", "--yes", ...serverArgs]);
  assertMatches(
    [code, await client.getText("/a"), (await client.getAcl("/a"))[0].perms],
    [0, "text", 15],
    stderr,
  );
});

await check("backup authenticates by IP address and creates a private directory", async () => {
  const { code, stderr } = await run(["backup", "private", "--from", adminUrl, "--auth", "ip:"]);
  assertMatches([code, statSync(`${workDir}/private`).mode & 0o777], [0, 0o700], stderr);
});

await client.close();
await server.stop();

await check("restore requires --force for a source without znodes", async () => {
  const empty = await serve(["--port", 0, "--data-dir", "data", "-Dzookeeper.admin.enableServer=false"]);
  await WireClient.connect(empty.port);
  const env = { ZABRA_CONNECT_STRING: `127.0.0.1:${empty.port}` };
  const restore = async (...extraArgs: Arguments) =>
    (await run(["restore", "data", "--yes", ...extraArgs], { env })).code;
  assertMatches([await restore(), await restore("--force")], [1, 0]);
  await empty.stop();
});
