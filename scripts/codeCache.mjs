// Runs the built program once, as a user would, and saves V8's code cache to dist/bin/program.cache for
// src/cli/launch/launch.ts to load. The server starts on an existing data directory so that the cache also
// covers the code that loads snapshots and logs.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { Script } from "node:vm";
import { setGcFlag } from "../dist/src/node/runtimeInternals.js";
import { canWriteCodeCache, writeCodeCache } from "./writeCodeCache.mjs";

const timeoutMs = 30_000;
const distDir = join(dirname(fileURLToPath(import.meta.url)), "..", "dist");
const programPath = join(distDir, "bin", "program.js");
// Optional arguments: the output file and the script name shown in stack traces. The name omits the build
// directory because the program runs on other machines.
const [cachePath = join(distDir, "bin", "program.cache"), filename = "zabra/dist/bin/program.js"] =
  process.argv.slice(2);
const { startServer } = await import("../dist/src/index.js");
const { LoadClient } = await import("../dist/src/cli/bench/loadClient.js");
const { buildCreateRequest } = await import("../dist/src/cli/bench/workloads.js");

/** Creates some znodes as soon as the server accepts connections. */
async function warmUpServer(port, pathPrefix) {
  const deadlineMs = Date.now() + timeoutMs;
  for (;;) {
    try {
      const client = await LoadClient.open({ host: "127.0.0.1", port });
      const getRequest = (index) => buildCreateRequest(`${pathPrefix}${index}`, new Uint8Array(100));
      await client.run({ getRequest, outstanding: 10, count: 100 });
      return client.destroy();
    } catch (error) {
      if (Date.now() > deadlineMs) throw error;
      await delay(5);
    }
  }
}

async function buildCodeCache(dataDir) {
  const seedServer = await startServer({ dataDir });
  await warmUpServer(seedServer.port, "/earlier");
  await seedServer.stop();

  const source = readFileSync(programPath);
  const script = new Script(source.toString("latin1"), { filename });
  // Reuse the port of the server that was just stopped. The AdminServer takes any free port.
  const { port } = seedServer;
  process.argv = [
    process.execPath,
    programPath,
    "-Dzookeeper.admin.serverPort=0",
    "--port",
    String(port),
    "--data-dir",
    dataDir,
    "--log-level",
    "warn",
  ];
  script.runInThisContext()(createRequire(programPath), pathToFileURL(programPath).href);
  await warmUpServer(port, "/later");
  // Restore the startup flags, because V8 rejects a code cache created with different flags (see
  // `deferIncrementalMarking` in src/cli/serve/command.ts).
  for (const kind of ["soft", "hard"]) setGcFlag(`incremental-marking-${kind}-trigger`, 0);
  writeCodeCache(script, source, cachePath);
}

if (canWriteCodeCache) {
  const dataDir = mkdtempSync(join(tmpdir(), "zabra-build-"));
  process.on("exit", () => rmSync(dataDir, { recursive: true, force: true }));
  await buildCodeCache(dataDir);
  // Shut down gracefully so that files are closed before the exit handler runs. Windows cannot remove a
  // directory that contains open files.
  process.emit("SIGTERM", "SIGTERM");
}
