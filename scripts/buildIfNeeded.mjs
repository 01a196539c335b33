// Builds the project before `npm start` if dist is missing or older than the sources. When dist is up to
// date, the check costs only a few stat calls.
import { existsSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const bundlePath = join(root, "dist", "bin", "program.js");

const getLatestMtime = (dir) =>
  readdirSync(dir, { withFileTypes: true }).reduce((latest, entry) => {
    const path = join(dir, entry.name);
    return Math.max(latest, entry.isDirectory() ? getLatestMtime(path) : statSync(path).mtimeMs);
  }, 0);

const isStale =
  !existsSync(bundlePath) ||
  Math.max(getLatestMtime(join(root, "src")), getLatestMtime(join(root, "protocol"))) >
    statSync(bundlePath).mtimeMs;
if (isStale) await import("./bundle.mjs");

// `npm start` uses exec so that signals reach the server directly. The Windows shell has no exec builtin, so
// provide a shim.
if (process.platform === "win32") writeFileSync(join(root, "node_modules", ".bin", "exec.cmd"), "@%*\r\n");
