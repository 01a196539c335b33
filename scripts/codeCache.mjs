// Runs the built program once, as its users do, and keeps what V8 has compiled for it: dist/bin/program.cache, which
// src/shell/launch/launch.ts reads. The server finds the data of an earlier one, so that what loads them is compiled, too.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { Script } from "node:vm";
import { setGcFlag } from "../dist/src/node/nodeInternals.js";
import { canKeepCode, keepCode } from "./keepCode.mjs";

const patienceMs = 30_000;
const dist = join(dirname(fileURLToPath(import.meta.url)), "..", "dist");
const load = (...path) => import(pathToFileURL(join(dist, "src", ...path)).href);
const program = join(dist, "bin", "program.js");
// The file to write, and what stack traces call the program: no folder of the builder's, since others run it elsewhere.
const [target = join(dist, "bin", "program.cache"), filename = "zabra/dist/bin/program.js"] =
  process.argv.slice(2);
const { startServer } = await load("index.js");
const { LoadClient } = await load("shell", "bench", "benchClient.js");
const { createRequest } = await load("shell", "bench", "benchWorks.js");

/** Makes some znodes as soon as a server lets it. */
async function useServer(port, path) {
  const untilMs = Date.now() + patienceMs;
  for (;;) {
    try {
      const client = await LoadClient.open({ host: "127.0.0.1", port });
      const request = (index) => createRequest(`${path}${index}`, new Uint8Array(100));
      await client.run({ request, outstanding: 10, count: 100 });
      return client.drop();
    } catch (error) {
      if (Date.now() > untilMs) throw error;
      await delay(5);
    }
  }
}

async function compile(folder) {
  const earlier = await startServer({ dataDir: folder });
  await useServer(earlier.port, "/earlier");
  await earlier.stop();

  const source = readFileSync(program);
  const script = new Script(source.toString("latin1"), { filename });
  // The port that the earlier server had is free again.
  const { port } = earlier;
  process.argv = [
    process.execPath,
    program,
    "--port",
    String(port),
    "--data-dir",
    folder,
    "--log-level",
    "warn",
  ];
  script.runInThisContext()(createRequire(program), pathToFileURL(program).href);
  await useServer(port, "/later");
  // As a start finds them: V8 takes no code of other flags than its own (collectLater in src/shell/cli/serve.ts).
  for (const kind of ["soft", "hard"]) setGcFlag(`incremental-marking-${kind}-trigger`, 0);
  keepCode(script, source, target);
}

if (canKeepCode) {
  const folder = mkdtempSync(join(tmpdir(), "zabra-build-"));
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  await compile(folder);
  // The program stops and ends the process. Windows removes no folder with a file that is open.
  process.emit("SIGTERM", "SIGTERM");
}
