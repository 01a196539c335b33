// Joins modules into few files with Rolldown, by its settings alone. Node needs about half a millisecond for each
// module that it loads, and there are some hundreds.
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { rolldown } from "rolldown";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

/** Reads the files of the console. A joined program has them in place of this module. */
const pageModule = join(root, "src", "shell", "console", "builtPage.ts");

/** Returns the module that has the files of `dist/console`, compressed. */
function pageFiles() {
  const folder = join(root, "dist", "console");
  const files = readdirSync(folder).map((name) => [
    name,
    gzipSync(readFileSync(join(folder, name)), { level: 9 }).toString("base64"),
  ]);
  return `export const builtPage = ${JSON.stringify(Object.fromEntries(files))};\n`;
}

/**
 * Modules that get a file of their own, with all that only they import: few servers have HTTP ports, and those that
 * somebody relies on are no test servers.
 */
const lateModules = new Set([
  join(root, "src", "shell", "server", "openHttpPorts.ts"),
  join(root, "src", "shell", "console", "webSocketDoor.ts"),
  join(root, "src", "shell", "breaking", "stageDoor.ts"),
  join(root, "src", "tools", "console", "runConsole.ts"),
  pageModule,
  join(root, "src", "testing", "startTestServer.ts"),
  join(root, "src", "tools", "runTool.ts"),
]);

/** What a server needs to keep its data. Test servers need it, too, and little else of what is loaded later. */
const diskModule = join(root, "src", "shell", "disk", "durableDisk.ts");

const inputOptions = {
  // Comments in the joined files name the modules from here on, so they name no folder of the builder.
  cwd: root,
  platform: "node",
  tsconfig: true,
  // Compiled for each platform, and not there on all.
  external: ["bufferutil", "utf-8-validate"],
  // With the values of constants in place of their names, a write takes 3 % more instructions.
  optimization: { inlineConst: false },
  // Most of what import() loads is in the same file on purpose.
  checks: { ineffectiveDynamicImport: false },
};

/**
 * Returns the modules that the first entry loads: at once, for the disk, and in all without the late ones and what
 * only these need. `others` are the modules that the other entries load at once.
 */
function findEarly(graph, [entry, ...entries]) {
  const reach = (nextOf, from = entry) => {
    const found = new Set([from]);
    for (const id of found)
      for (const next of nextOf(graph.getModuleInfo(id) ?? {})) if (!lateModules.has(next)) found.add(next);
    return found;
  };
  return {
    atOnce: reach(({ importedIds = [] }) => importedIds),
    disk: reach(({ importedIds = [] }) => importedIds, diskModule),
    inAll: reach(({ importedIds = [], dynamicallyImportedIds = [] }) => [
      ...importedIds,
      ...dynamicallyImportedIds,
    ]),
    others: new Set(entries.flatMap((other) => [...reach(({ importedIds = [] }) => importedIds, other)])),
  };
}

/** Throws if a module is in two files: its state would be there twice, and its classes would differ. */
export function refuseCopies(files) {
  const places = new Map();
  for (const { fileName, modules } of files)
    for (const path of Object.keys(modules)) {
      const other = places.get(path);
      if (other !== undefined) throw new Error(`${path} is in ${other} and in ${fileName}`);
      places.set(path, fileName);
    }
}

/**
 * Joins a program or a library into CommonJS files. `input` has the path of each entry module by the name of its
 * file. `first` names the file of all that the first entry imports, and `rest` the file of what import() loads for
 * it, which may be the same. What only other entries need is in `others.js`. `define` has expressions by the names that
 * they replace. `elsewhere` has the files that other calls make, by the paths of their entry modules: what these files
 * hold is there once.
 *
 * Resolves with the files, and with the paths of the joined modules in the repository.
 */
export async function joinModules({
  input,
  first,
  rest = first,
  define,
  elsewhere = {},
  keepExports = "strict",
}) {
  let early;
  const places = new Map(Object.entries(elsewhere).map(([path, file]) => [resolve(root, path), file]));
  const bundle = await rolldown({
    ...inputOptions,
    input,
    transform: { target: "node20", define },
    preserveEntrySignatures: keepExports,
    plugins: [
      {
        name: "find what is elsewhere",
        resolveId(source, importer) {
          const id = places.get(importer === undefined ? "" : resolve(dirname(importer), source));
          return id === undefined ? null : { id, external: true };
        },
      },
      {
        name: "files of the console",
        load: (id) => (id === pageModule ? { code: pageFiles(), moduleType: "js" } : null),
      },
      {
        name: "find early modules",
        buildEnd() {
          early = findEarly(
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
    // Rolldown's own functions differ from call to call.
    chunkFileNames: ({ name }) => (name === "rolldown-runtime" ? `${first}Runtime.js` : `${name}.js`),
    codeSplitting: {
      groups: [
        ...(rest === first
          ? []
          : [
              { name: first, test: (id) => early.atOnce.has(id), priority: 2 },
              { name: "disk", test: (id) => early.disk.has(id), priority: 1 },
            ]),
        { name: rest, test: (id) => early.inAll.has(id) },
        // An entry that only names another file is short. Node searches the text of an entry for its exports.
        { name: "others", test: (id) => early.others.has(id) },
      ],
    },
  });
  await bundle.close();
  refuseCopies(output);
  const modules = output.flatMap((chunk) => Object.keys(chunk.modules));
  return { files: output, modules: modules.map((path) => relative(root, path)) };
}

/** Joins a program into the one file `outfile`. `output` and `input` have options of Rolldown's. */
export async function joinInOne(entry, outfile, output, input = {}) {
  const bundle = await rolldown({ ...inputOptions, ...input, input: entry, transform: { target: "node20" } });
  await bundle.write({ strict: true, comments: false, codeSplitting: false, ...output, file: outfile });
  await bundle.close();
}
