/* The shell's `du` and `zabra snapshot --du`. */
import { readdirSync } from "node:fs";
import { assertMatches, check, requireValue } from "../support/checks.ts";
import { run, runSuccessfully, serve } from "../support/processes.ts";
import { extractArchive } from "../support/storedData.ts";
import { WireClient } from "../support/wireClient.ts";

const server = await serve(["--port", 0, "--memory"]);
const client = await WireClient.connect(server.port);
for (const [path, dataBytes] of Object.entries({
  "/a": 0,
  "/a/b": 10,
  "/a/b/c": 1000,
  "/a/d": 100,
  "/a/d/e": 0,
}))
  await client.create(path, "x".repeat(dataBytes));

// The bytes are the lengths of all paths and data.
const a = { path: "/a", bytes: 1132, znodes: 5 };
const b = { path: "/a/b", bytes: 1020, znodes: 2 };
const d = { path: "/a/d", bytes: 110, znodes: 2 };

for (const [options, expected] of [
  [
    ["-L", 1],
    [a, b, d],
  ],
  [
    ["-n", 2],
    [a, b],
  ],
] as const)
  await check(`du ${options.join(" ")} lists the largest subtrees first`, async () => {
    const result = await runSuccessfully(
      "shell",
      "--server",
      `127.0.0.1:${server.port}`,
      "--json",
      "du",
      ...options,
      "/a",
    );
    assertMatches(result.json(), expected, result.stdout);
  });

await server.stop();

const directory = `${extractArchive("release6/servers")}/stopped/1/data/version-2`;
const snapshot = `${directory}/${requireValue(readdirSync(directory).find((name) => name.startsWith("finalSnapshot.")))}`;

await check("snapshot --du applies --path, --depth and --count", async () => {
  const result = await runSuccessfully(
    "snapshot",
    "--du",
    "--json",
    "--path",
    "/app",
    "--depth",
    1,
    "--count",
    2,
    snapshot,
  );
  assertMatches(
    result.json(),
    [
      { kind: "file" },
      { kind: "subtree", path: "/app", bytes: 51, znodes: 5 },
      { kind: "subtree", path: "/app/box", bytes: 21, znodes: 2 },
    ],
    result.stdout,
  );
});

await check("snapshot --du exits with code 1 for a missing path", async () => {
  const result = await run(["snapshot", "--du", "--json", "--path", "/missing", snapshot]);
  assertMatches([result.code, result.json()], [1, [{ kind: "file" }, { kind: "problem" }]]);
});
