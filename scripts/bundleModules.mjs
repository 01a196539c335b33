// Bundles modules into a few files with Rolldown. Bundling speeds up startup, because there are several
// hundred modules and Node takes about 0.5 ms to load each one.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { rolldown } from "rolldown";
import { stripDescriptionsPlugin } from "./stripDescriptions.mjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

/** The module that reads the console's files. In a bundle, it is replaced by a module that embeds them. */
const consoleAssetsModule = join(root, "src/console/feed/bundledAssets.ts");

/** Returns the source of a module that embeds the compressed files from `dist/console`. */
function generateConsoleAssetsModule() {
  const dir = join(root, "dist", "console");
  const files = readdirSync(dir).map((name) => [
    name,
    gzipSync(readFileSync(join(dir, name)), { level: 9 }).toString("base64"),
  ]);
  return `export const bundledAssets = ${JSON.stringify(Object.fromEntries(files))};\n`;
}

/**
 * Modules that get their own chunk, together with their exclusive dependencies, because they are rarely
 * needed. Few servers open HTTP ports, production servers do not need the test server code, `zabra
 * zoo.cfg` does not need the option parser, and only `--help` needs the help.
 */
const lazyModules = new Set([
  join(root, "src/server/httpServers.ts"),
  join(root, "src/console/feed/webSocketServer.ts"),
  join(root, "src/testing/consoleFaults/controllerServer.ts"),
  join(root, "src/cli/console/command.ts"),
  consoleAssetsModule,
  join(root, "src/testing/startTestServer.ts"),
  join(root, "src/cli/runTool.ts"),
  join(root, "src/cli/parseSubcommand.ts"),
  join(root, "src/cli/arguments/help.ts"),
]);

/**
 * Entry module of the persistence code. It gets a separate chunk so that test servers can load it without
 * loading the rest of the lazily loaded code.
 */
const diskModule = join(root, "src/server/disk/diskBackend.ts");

const inputOptions = {
  // Make module paths in the bundles' comments relative, so that they do not reveal the build directory.
  cwd: root,
  platform: "node",
  tsconfig: true,
  // These native addons are platform-specific and not available on every platform.
  external: ["bufferutil", "utf-8-validate"],
  // Constant inlining is disabled because it increases the instruction count per write request by 3%.
  optimization: { inlineConst: false },
  // Most dynamically imported modules are intentionally kept in the same chunk.
  checks: { ineffectiveDynamicImport: false },
};

/**
 * Groups modules by how they are loaded, excluding `lazyModules` and their exclusive dependencies:
 * - `eager`: static imports of the first entry.
 * - `disk`: static imports of `diskModule`.
 * - `reachable`: static and dynamic imports of the first entry.
 * - `others`: static imports of the remaining entries.
 */
function classifyModules(graph, [entry, ...otherEntries]) {
  const findReachable = (getImports, startModule = entry) => {
    const reachable = new Set([startModule]);
    for (const id of reachable)
      for (const importedId of getImports(graph.getModuleInfo(id) ?? {}))
        if (!lazyModules.has(importedId)) reachable.add(importedId);
    return reachable;
  };
  return {
    eager: findReachable(({ importedIds = [] }) => importedIds),
    disk: findReachable(({ importedIds = [] }) => importedIds, diskModule),
    reachable: findReachable(({ importedIds = [], dynamicallyImportedIds = [] }) => [
      ...importedIds,
      ...dynamicallyImportedIds,
    ]),
    others: new Set(
      otherEntries.flatMap((otherEntry) => [
        ...findReachable(({ importedIds = [] }) => importedIds, otherEntry),
      ]),
    ),
  };
}

/**
 * Throws if a module appears in two chunks, which would duplicate its state and break `instanceof` checks.
 */
export function assertNoDuplicateModules(files) {
  const fileByModule = new Map();
  for (const { fileName, modules } of files)
    for (const path of Object.keys(modules)) {
      const otherFile = fileByModule.get(path);
      if (otherFile !== undefined) throw new Error(`${path} is in ${otherFile} and in ${fileName}`);
      fileByModule.set(path, fileName);
    }
}

/**
 * Bundles a program or library into CommonJS files.
 *
 * - `input` maps each output file name to the path of its entry module.
 * - `first` names the chunk for the first entry's static imports.
 * - `rest` names the chunk for its dynamic imports, and may be the same as `first`.
 * - `define` maps identifiers to the expressions that replace them.
 * - `externalFiles` maps entry module paths to the files that other calls build from them, so that their code
 *   is not duplicated.
 *
 * Modules that only the other entries need go into `others.js`. Resolves with the output files and the
 * repository-relative paths of the bundled modules.
 */
export async function bundleModules({
  input,
  first,
  rest = first,
  define,
  externalFiles = {},
  keepExports = "strict",
}) {
  let moduleGroups;
  const fileByEntry = new Map(
    Object.entries(externalFiles).map(([path, file]) => [resolve(root, path), file]),
  );
  const bundle = await rolldown({
    ...inputOptions,
    input,
    transform: { target: "node20", define },
    preserveEntrySignatures: keepExports,
    plugins: [
      stripDescriptionsPlugin,
      {
        name: "resolve-external-files",
        resolveId(source, importer) {
          const id = fileByEntry.get(importer === undefined ? "" : resolve(dirname(importer), source));
          return id === undefined ? null : { id, external: true };
        },
      },
      {
        name: "embed-console-assets",
        load: (id) =>
          id === consoleAssetsModule ? { code: generateConsoleAssetsModule(), moduleType: "js" } : null,
      },
      {
        name: "classify-modules",
        buildEnd() {
          moduleGroups = classifyModules(
            this,
            Object.values(input).map((path) => resolve(root, path)),
          );
        },
      },
    ],
  });
  const { output } = await bundle.generate({
    format: "cjs",
    strict: true,
    esModule: false,
    dynamicImportInCjs: false,
    externalLiveBindings: false,
    charset: "ascii",
    comments: false,
    // Rolldown's runtime helpers differ between bundles, so each bundle needs its own runtime file.
    chunkFileNames: ({ name }) => (name === "rolldown-runtime" ? `${first}Runtime.js` : `${name}.js`),
    codeSplitting: {
      groups: [
        ...(rest === first
          ? []
          : [
              { name: first, test: (id) => moduleGroups.eager.has(id), priority: 2 },
              { name: "disk", test: (id) => moduleGroups.disk.has(id), priority: 1 },
            ]),
        { name: rest, test: (id) => moduleGroups.reachable.has(id) },
        // Keep the entry files as short re-exports, because Node scans an entry's source to detect its
        // exports.
        { name: "others", test: (id) => moduleGroups.others.has(id) },
      ],
    },
  });
  await bundle.close();
  assertNoDuplicateModules(output);
  const modules = output.flatMap((chunk) => Object.keys(chunk.modules));
  return { files: output, modules: modules.map((path) => relative(root, path)) };
}

/**
 * Bundles a program into the single file `outfile`. `outputOptions` and `inputOverrides` are Rolldown
 * options.
 */
export async function bundleToFile(entry, outfile, outputOptions, inputOverrides = {}) {
  const bundle = await rolldown({
    ...inputOptions,
    ...inputOverrides,
    input: entry,
    transform: { target: "node20" },
  });
  await bundle.write({
    strict: true,
    comments: false,
    codeSplitting: false,
    ...outputOptions,
    file: outfile,
  });
  await bundle.close();
}
