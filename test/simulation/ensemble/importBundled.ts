import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Patch } from "./mutants/mutant.ts";

/** `input` and `output` have options of Rolldown. */
interface BundleOptions {
  readonly patches?: readonly Patch[];
  readonly input?: object;
  readonly output?: object;
}

export async function bundle(entry: string, outfile: string, options: BundleOptions): Promise<void> {
  const script = pathToFileURL(resolve("scripts", "simulatorBundle.mjs")).href;
  const { bundleSimulator } = (await import(script)) as { bundleSimulator: typeof bundle };
  await bundleSimulator(entry, outfile, options);
}

/** Makes a directory from which packages resolve. The repository must be the working directory. */
export function makeScratchDirectory(): string {
  const cache = resolve("node_modules", ".cache", "zabra");
  mkdirSync(cache, { recursive: true });
  return mkdtempSync(join(cache, "simulator-"));
}

/** Imports a module with its own copy of everything that it imports, the core included. */
export async function importBundled<Module>(entry: string, patches: readonly Patch[] = []): Promise<Module> {
  const directory = makeScratchDirectory();
  try {
    const outfile = join(directory, "bundle.mjs");
    await bundle(entry, outfile, { patches });
    return (await import(pathToFileURL(outfile).href)) as Module;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
