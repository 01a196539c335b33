// Bundles a simulator program and runs the bundle.
//
//   node scripts/runBundled.mjs <file.ts> [arguments]
//
// Bundling avoids tsx, which sets the `name` property of every closure at run time. The simulator creates so
// many closures that this overhead would be nearly half of its run time.
import { rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { bundleSimulator } from "./simulatorBundle.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const [entry] = process.argv.splice(2, 1);
const outfile = join(root, "node_modules", ".cache", "zabra", `${basename(entry, ".ts")}-${process.pid}.mjs`);
await bundleSimulator(join(root, entry), outfile, {
  input: { external: (id) => /^[@a-z][^:]*$/.test(id) },
  output: { sourcemap: "inline" },
});
process.on("exit", () => process.env.KEEP || rmSync(outfile, { force: true }));
process.env.ZABRA_TEST_POISON = "1";
process.setSourceMapsEnabled(true);
await import(pathToFileURL(outfile).href);
