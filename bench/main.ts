// Runs one benchmark, or without a name all of them for the published results. See README.md in this directory.
//
//   npm run bench -- [NAME] [ARGUMENT]...
import { fileURLToPath } from "node:url";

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
