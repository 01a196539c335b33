/* `zabra shell` and zkCli.sh in scripts: commands, output formats, authentication and exit codes. */
import { chmodSync, statSync } from "node:fs";
import { join } from "node:path";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import {
  checkoutDir,
  run,
  serve,
  workDir,
  writeFile,
  zabraPath,
  type Arguments,
  type CommandOptions,
  type CommandResult,
} from "../support/processes.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

const closedPort = await findFreePort();
const server = await serve(["--port", 0, "--memory", "-Dzookeeper.extendedTypesEnabled=true"]);
const address = `127.0.0.1:${server.port}`;

function runShell(args: Arguments, options?: CommandOptions): Promise<CommandResult> {
  return run(["shell", "--server", address, ...args], options);
}

/** Runs commands from stdin, as in `zabra shell <file`. */
function runScript(lines: string[], ...args: Arguments): Promise<CommandResult> {
  writeFile(`${workDir}/commands`, `${lines.join("\n")}\n`);
  return runShell(args, { command: ["bash", "-c", 'exec "$0" "$@" <commands', process.execPath, zabraPath] });
}

// JSON output has 64-bit numbers as hexadecimal strings.
const stat = { ephemeralOwner: "0x0", aversion: 0 };
/** Each command, followed by the lines that it prints. */
const commands: [string, ...unknown[]][] = [
  ["create /a text", { path: "/a", stat: { ...stat, version: 0, dataLength: 4 } }],
  ["create -s /a/s- one", { path: "/a/s-0000000000", stat }],
  ["create -e /a/e two", { path: "/a/e", stat: { dataLength: 3 } }],
  ["create -c /c", { path: "/c", stat: {} }],
  ["create -t 1000000 /t", { path: "/t", stat: {} }],
  ["ls /a", { path: "/a", children: ["e", "s-0000000000"], stat: { numChildren: 2 } }],
  ["ls -R /a", { path: "/a" }, { path: "/a/e" }, { path: "/a/s-0000000000" }],
  ["get /a", { path: "/a", data: "text", stat }],
  ["stat /a", { ...stat, cversion: 2, numChildren: 2 }],
  ["set -v 0 /a new", { version: 1, dataLength: 3 }],
  ["setAcl /a world:anyone:cdrwa", { aversion: 1 }],
  ["getAcl /a", { path: "/a", acl: [{ scheme: "world", id: "anyone", perms: "cdrwa" }], stat: {} }],
  ["getAllChildrenNumber /a", 2],
  ["getEphemerals /a", ["/a/e"]],
  ["setquota -n 10 /a"],
  [
    "listquota /a",
    { path: "/a", limits: "count=10,bytes=-1=;byteHardLimit=-1;countHardLimit=-1" },
    { path: "/a", use: "count=3,bytes=9" },
  ],
  ["delquota /a"],
  ["listquota /a"],
  ["addauth digest bob:secret"],
  [
    "whoami",
    [
      { scheme: "digest", user: "bob" },
      { scheme: "ip", user: "127.0.0.1" },
    ],
  ],
  ["config", { config: "", stat: {} }],
  ["sync /a", { synced: "/a" }],
  ["tree -L 1 /a", { path: "/a" }, { path: "/a/e" }, { path: "/a/s-0000000000" }],
  ["find /a s-*", { path: "/a/s-0000000000" }],
  ["grep -i ONE /a", { path: "/a/s-0000000000", line: "one" }],
  ["cp /a/s-0000000000 /b", { copied: 1 }],
  ["diff /a/e /b", { path: "/a/e", differs: "!" }],
  ["mv /b /moved", { moved: 1 }],
  ["addWatch -m PERSISTENT /moved"],
  ["set /moved x", { type: "changed", path: "/moved" }, { version: 1 }],
  ["removewatches /moved"],
  ["set /moved y", { version: 2 }],
  ["delete /moved"],
  ["deleteall /a"],
  ["ls /", { path: "/", children: ["c", "t", "zookeeper"], stat: {} }],
];
const { lines, code, stderr } = await runScript(
  commands.map(([command]) => command),
  "--json",
);

await check("--json prints exactly one line per result", () => {
  assertMatches(
    [code, lines.length],
    [0, commands.reduce((count, [, ...results]) => count + results.length, 0)],
    `${stderr}${lines.join("\n")}`,
  );
});

// Later commands verify the effect of those that print nothing.
for (const [command, ...results] of commands.filter((item) => item.length > 1)) {
  const result = lines.splice(0, results.length);
  await check(`prints JSON for ${command}`, () =>
    assertMatches(
      result.map((line) => JSON.parse(line)),
      results,
    ),
  );
}

await check("prints JSON for each watch event", async () => {
  const client = await WireClient.connect(server.port);
  await client.create("/seen", "");
  // The command prints nothing when the watch is set, so keep changing the znode until it reports an event.
  let isSeen = false;
  const watching = serve(["shell", "--server", address, "--json", "watch", "/seen"], {
    readyPattern: /^/,
  }).finally(() => (isSeen = true));
  await waitUntil("an event", async () => {
    await client.set("/seen", "");
    return isSeen;
  });
  const { ready, stop } = await watching;
  assertMatches([ready, typeof ready.zxid], [{ type: "changed", path: "/seen" }, "string"]);
  await stop("SIGKILL");
});

await check("prints the same text as zkCli, on the same streams", async () => {
  const created = await runShell(["create", "/z", "text"]);
  assertMatches([created.code, created.stderr], [0, "Created /z\n"]);
  const result = await runShell(["get", "-s", "/z"]);
  assertMatches(
    [
      result.code,
      result.lines[0],
      result.lines.includes("WATCHER::"),
      result.stdout.includes("\ntext\ncZxid = 0x"),
    ],
    [0, `Connecting to ${address}`, true, true],
    result.stdout,
  );
  assertMatches(
    /\nmZxid = 0x\w+\nmtime = .*\npZxid = 0x\w+\ncversion = 0\ndataVersion = 0\naclVersion = 0\nephemeralOwner = 0x0\ndataLength = 4\nnumChildren = 0\n$/.test(
      result.stdout,
    ),
    true,
    result.stdout,
  );
  assertMatches((await runShell(["ls", "/zookeeper"])).lines.at(-1), "[config, quota]");
  assertMatches((await runShell(["getAcl", "/z"])).stdout.endsWith("\n'world,'anyone\n: cdrwa\n"), true);
  assertMatches((await runShell(["get", "/nothing"])).stderr, "Node does not exist: /nothing\n");
});

await check("prints zkCli's prompts when it runs a script", async () => {
  const { code, stdout } = await runScript([
    "ls /zookeeper",
    "history",
    "printwatches off",
    "redo 0",
    "close",
    `connect ${address}`,
    "version",
    "quit",
  ]);
  assertMatches(
    [
      code,
      stdout.includes(`[zk: ${address}(CONNECTED) 0] [config, quota]\n`),
      stdout.includes("0 - ls /zookeeper\n"),
    ],
    [0, true, true],
    stdout,
  );
});

await check("exits with code 1, 2 or 127, depending on the error", async () => {
  const codes = [["get", "/nothing"], ["ls"], ["nonsense"], ["--unknown"]].map(
    async (args) => (await runShell(args)).code,
  );
  assertMatches(await Promise.all(codes), [1, 1, 127, 2]);
  assertMatches(
    (await run(["shell", "--server", `127.0.0.1:${closedPort}`, "--timeout", 1000, "ls", "/"])).code,
    1,
  );
});

await check("edit opens $EDITOR", async () => {
  writeFile(`${workDir}/editor`, '#!/bin/sh\necho edited >"$1"\n');
  chmodSync(`${workDir}/editor`, 0o755);
  assertMatches((await runShell(["edit", "/z"], { env: { EDITOR: `${workDir}/editor` } })).code, 0);
  const client = await WireClient.connect(server.port);
  assertMatches((await client.getText("/z")).trim(), "edited");
});

writeFile(`${workDir}/credentials`, "# for scripts\ndigest:bob:secret\n");
writeFile(`${workDir}/client.properties`, "zookeeper.client.secure=false\n");

for (const args of [
  ["--auth", "digest:bob:secret"],
  ["--auth-file", "credentials"],
  ["--auth=digest:bob:secret", "-client-configuration", "client.properties", "-timeout", "9000", "-r"],
])
  await check(`authenticates with ${args.join(" ")}`, async () => {
    assertMatches((await runShell([...args, "--json", "whoami"])).json(), [
      [{ scheme: "digest", user: "bob" }, { scheme: "ip" }],
    ]);
  });

await check("uses the path in the connect string as a chroot", async () => {
  assertMatches((await run(["shell", "--server", `${address}/zookeeper`, "--json", "ls", "/"])).json(), [
    { path: "/", children: ["config", "quota"] },
  ]);
});

await check("zkCli.sh accepts -server and a JAAS file in CLIENT_JVMFLAGS", async () => {
  const command = [join(checkoutDir, "dist/bin/zkCli.sh")];
  assertMatches(
    (await run(["-server", address, "ls", "/zookeeper"], { command })).lines.at(-1),
    "[config, quota]",
  );
  const secured = await serve(["--port", 0, "--memory", "-Dzookeeper.sasl.user.ann=secret"]);
  writeFile(
    `${workDir}/jaas.conf`,
    'Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="ann" password="secret"; };\n',
  );
  const env = {
    CLIENT_JVMFLAGS: `-Djava.security.auth.login.config=${workDir}/jaas.conf -Dzookeeper.fips-mode=false`,
  };
  const { stdout } = await run(["-server", `127.0.0.1:${secured.port}`, "whoami"], { command, env });
  assertMatches(stdout.includes("sasl: ann\n"), true, stdout);
  await secured.stop();
});

await check("cp keeps the next sequence number, and diff detects changes", async () => {
  const client = await WireClient.connect(server.port);
  await client.create("/a", "text");
  await client.delete(await client.create("/a/s-", "", { flags: CreateMode.sequential }));
  assertMatches(
    [(await runShell(["cp", "/a", "/copy"])).code, (await runShell(["diff", "/a", "/copy"])).code],
    [0, 0],
  );
  assertMatches(
    [
      await client.create("/copy/s-", "", { flags: CreateMode.sequential }),
      (await runShell(["diff", "/a", "/copy"])).code,
    ],
    ["/copy/s-0000000001", 1],
  );
});

await server.stop();

await check("shell and export connect to ZABRA_CONNECT_STRING", async () => {
  const server = await serve(["--port", 0, "--memory"]);
  const client = await WireClient.connect(server.port);
  const env = { ZABRA_CONNECT_STRING: `127.0.0.1:${server.port}` };
  // The shell must not run commands after `exit`.
  const { code, stderr } = await run(
    [
      "-c",
      'printf "create /before\\nexit\\ncreate /after\\n" | "$0" "$1" shell',
      process.execPath,
      zabraPath,
    ],
    { env, command: ["sh"] },
  );
  assertMatches([code, await client.children("/")], [0, ["before", "zookeeper"]], stderr);
  // Only the owner may read a new export.
  assertMatches(
    [(await run(["export", "-o", "all.jsonl"], { env })).code, statSync(`${workDir}/all.jsonl`).mode & 0o777],
    [0, 0o600],
  );
  await server.stop();
});
