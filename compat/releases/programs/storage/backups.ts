/* Stored backups and exports can still be restored, imported and exported. */
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { assertMatches, check, type Json } from "../support/checks.ts";
import { runSuccessfully, serve, workDir } from "../support/processes.ts";
import { superCredentials, superDigestSetting } from "../support/servers.ts";
import { extractArchive, readRecordedState, readServerTree } from "../support/storedData.ts";
import { CreateMode, WireClient, type Tree } from "../support/wireClient.ts";

extractArchive("release3/backups");
cpSync("data/release3/export.jsonl", `${workDir}/backup.jsonl`);
const { earlier, tree } = readRecordedState("release3/backups");
type RestoredTree = Record<string, { data: string | null; acl: string[]; kind: string }>;

function parseJsonLines(text: string): Json[] {
  return text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
}

const exported = parseJsonLines(readFileSync(`${workDir}/backup.jsonl`, "utf8"));

/** Selects what a restore preserves: data, ACLs and znode types, without ephemeral or system znodes. */
function selectRestorable(znodes: Tree, root = "/"): RestoredTree {
  const isIncluded = (path: string) =>
    path.startsWith(root) && !/^\/zookeeper(\/config|\/quota)?$|zookeeper_stats$/.test(path);
  const restorable = Object.entries(znodes).filter(
    ([path, { stat }]) => isIncluded(path) && !/^0x1\w{14}$/.test(stat.ephemeralOwner),
  );
  return Object.fromEntries(
    restorable.map(([path, { data, acl, stat }]) => [path, { data, acl, kind: stat.ephemeralOwner }]),
  );
}

async function assertRestored(port: number, expected: RestoredTree): Promise<void> {
  const actual = selectRestorable(await readServerTree(port));
  assertMatches(actual, expected, "the tree");
  assertMatches(
    Object.keys(actual).filter((path) => !(path in expected) && path !== "/"),
    [],
    "unexpected znodes",
  );
}

const cases: [string, string[], RestoredTree][] = [
  ["restores a backup with logs", ["restore", "backups"], selectRestorable(tree)],
  ["restores a compressed AdminServer backup", ["restore", "zipped"], selectRestorable(tree)],
  [
    "restores an earlier state",
    ["restore", "backups", "--zxid", earlier.zxid],
    selectRestorable(earlier.tree),
  ],
  [
    "restores a subtree",
    ["restore", "backups", "--path", "/app/container"],
    selectRestorable(tree, "/app/container"),
  ],
  ["imports an export", ["import", "backup.jsonl"], selectRestorable(tree)],
];

for (const [description, args, expected] of cases)
  await check(description, async () => {
    const server = await serve([
      "--port",
      0,
      "--memory",
      `-Dzookeeper.${superDigestSetting}`,
      "-Dzookeeper.extendedTypesEnabled=true",
    ]);
    await runSuccessfully(
      ...args,
      "--yes",
      "--server",
      `127.0.0.1:${server.port}`,
      "--auth",
      `digest:${superCredentials}`,
    );
    // Restoring a subtree also creates its parents.
    if (args.includes("--path")) assertMatches(selectRestorable(await readServerTree(server.port)), expected);
    else await assertRestored(server.port, expected);
    if (expected["/app"]?.data === "changed") {
      const client = await WireClient.connect(server.port);
      const sequence = Number(
        (await client.create("/app/item-", "", { flags: CreateMode.sequential })).slice(-10),
      );
      assertMatches(
        sequence >= exported.find(({ path }) => path === "/app").next,
        true,
        `the next sequence number, ${sequence},`,
      );
      await client.close();
    }
    await server.stop();
  });

await check("starts from a copy of a backup with all metadata", async () => {
  const [name] = readdirSync(`${workDir}/backups`);
  cpSync(`${workDir}/backups/${name}`, `${workDir}/copy`, { recursive: true });
  const server = await serve([
    "--port",
    0,
    "--data-dir",
    "copy",
    `-Dzookeeper.${superDigestSetting}`,
    "-Dzookeeper.extendedTypesEnabled=true",
  ]);
  assertMatches(await readServerTree(server.port), tree, "the tree");
  await server.stop();
});

const snapshot = readdirSync(`${workDir}/zipped`, { recursive: true, encoding: "utf8" }).find((name) =>
  name.endsWith(".gz"),
);

for (const [description, source] of [
  ["a backup directory", "backups"],
  ["a backup", `backups/${readdirSync(`${workDir}/backups`)[0]}`],
  ["a snapshot", `zipped/${snapshot}`],
])
  await check(`exports the recorded lines from ${description}`, async () =>
    assertMatches(parseJsonLines((await runSuccessfully("export", source)).stdout), exported),
  );
