// Runs one benchmark, or without a name all of them for the published results. See README.md in this directory.
//
//   npm run bench -- [NAME] [ARGUMENT]...
import { spawn } from "node:child_process";
import { once } from "node:events";
import { delimiter, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { repoRoot } from "../compat/harness/paths.ts";
import { fetchNode, hostPlatform } from "../scripts/nodeBinary.mjs";
import { readBaseImage } from "../scripts/release/image.mjs";

const fileByName = new Map([
  ["ordinary", "ordinaryClients.ts"],
  ["heavy", "heavy.ts"],
  ["clients", "clients.ts"],
  ["works", "operations.ts"],
  ["sessions", "sessions.ts"],
  ["storm", "reconnectStorm.ts"],
  ["lists", "listChildren.ts"],
  ["idle", "idle.ts"],
  ["million", "largeTree.ts"],
  ["growth", "scalability.ts"],
  ["tenfold", "largeOperations.ts"],
  ["start", "startup.ts"],
  ["testing", "testServer.ts"],
  ["start-cost", "startCost.ts"],
  ["ensemble", "ensemble.ts"],
  ["failover", "failover.ts"],
  ["quorum", "quorum.ts"],
]);

// The figures describe the Node version that the image ships, whichever version runs npm.
const nodeVersion = process.env["BENCH_NODE"] ?? /[\d.]+/.exec(readBaseImage(repoRoot))?.[0] ?? "";
if (!`${process.versions.node}.`.startsWith(`${nodeVersion}.`)) {
  const { path } = fetchNode(hostPlatform, nodeVersion, join(repoRoot, "node_modules/.cache/zabra/node"));
  const env = { ...process.env, PATH: `${dirname(path)}${delimiter}${process.env["PATH"]}` };
  const child = spawn(path, ["--import", "tsx", ...process.argv.slice(1)], { env, stdio: "inherit" });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  process.exit((await once(child, "exit"))[0] ?? 1);
}

const hasName = !(process.argv.at(2) ?? "-").startsWith("-");
const [name] = process.argv.splice(2, hasName ? 1 : 0);
const file = hasName ? fileByName.get(name) : "all.ts";
if (file === undefined) {
  process.stderr.write(`no benchmark is named "${name}"; choose from ${[...fileByName.keys()].join(", ")}\n`);
  process.exit(2);
}
const url = new URL(file, import.meta.url);
process.argv[1] = fileURLToPath(url);
await import(url.href);
