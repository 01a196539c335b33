import { mkdirSync, readFileSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { repoRoot } from "../../../harness/paths.ts";
import { mutants, type Mutant, type Patch } from "./mutants.ts";

const cacheDir = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "zabra", "mutants");

/**
 * Returns the mutant with the given name. Throws an error that lists the available names if there is no such
 * mutant.
 */
export function findMutant(name: string): Mutant {
  const mutant = mutants.find((candidate) => candidate.name === name);
  if (mutant === undefined)
    throw new Error(
      `unknown mutant ${name}; available mutants: ${mutants.map((candidate) => candidate.name).join(" ")}`,
    );
  return mutant;
}

/**
 * Returns the patched source of every file that the mutant changes, keyed by full path. Throws unless each
 * patch matches exactly once.
 */
export function applyPatches({ name, patches }: Mutant): Map<string, string> {
  const sources = new Map<string, string>();
  for (const patch of patches) {
    const path = join(repoRoot, patch.file);
    sources.set(path, applyPatch(name, patch, sources.get(path) ?? readFileSync(path, "utf8")));
  }
  return sources;
}

function applyPatch(name: string, { file, find, replace }: Patch, source: string): string {
  const parts = source.split(find);
  if (parts.length !== 2)
    throw new Error(
      `mutant ${name}: expected one match in ${file}, found ${parts.length - 1}; update the patch to ` +
        `match the source:\n${find}`,
    );
  return parts.join(replace);
}

/**
 * Bundles the server with the mutant's patches and returns the bundle's path. Run the bundle with `node`, or
 * pass its path to `compat/launch/zabra` in `ZABRA_PROGRAM`. The bundle is rebuilt on every call and written
 * outside the checkout, so mutant code never ends up in a release.
 */
export async function buildMutant(name: string): Promise<string> {
  const bundlePath = join(cacheDir, `${name}.mjs`);
  const tempPath = `${bundlePath}.${process.pid}`;
  mkdirSync(cacheDir, { recursive: true });
  await build({
    entryPoints: [join(repoRoot, "src/main.ts")],
    outfile: tempPath,
    bundle: true,
    format: "esm",
    platform: "node",
    target: "node20",
    legalComments: "none",
    banner: {
      js: 'import { createRequire as zabraRequire } from "node:module"; const require = zabraRequire(import.meta.url);',
    },
    plugins: [createPatchPlugin(applyPatches(findMutant(name)))],
    logLevel: "warning",
  });
  // Rename atomically, since another run may be starting the same mutant.
  renameSync(tempPath, bundlePath);
  return bundlePath;
}

function createPatchPlugin(sources: ReadonlyMap<string, string>): Plugin {
  return {
    name: "mutant",
    setup({ onLoad }): void {
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const contents = sources.get(path);
        return contents === undefined ? undefined : { contents, loader: "ts" };
      });
    },
  };
}
