// Builds the project after `npm ci` in a checkout and before packing. Prints instructions if the build tools
// are missing. Not registered as the `prepare` script, because npm warns users who install a package that has
// such a script.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

if (existsSync(join(root, "node_modules", "typescript"))) {
  await import("./bundle.mjs");
} else if (!existsSync(join(root, "dist", "bin", "program.js"))) {
  // When installing from a git URL with -g, npm installs the devDependencies globally too, so they are
  // missing here.
  const isGlobal = process.env.npm_config_global === "true";
  process.stderr.write(
    isGlobal
      ? "zabra: npm cannot install a git URL with -g. Run: npm pack <git URL> && npm install -g " +
          "./zabra-*.tgz\n"
      : `zabra: ${root} is not built, and the build tools are not installed. In that directory, run: npm ` +
          "ci --include=dev\n",
  );
  process.exitCode = 1;
}
