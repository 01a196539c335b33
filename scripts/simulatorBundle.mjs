// Bundles a simulator program with the server core, turning the core's numeric constants into variables. Each
// variable is registered in the global `coreConstants`, so that a simulation run can lower it to reach edge
// cases (see test/simulation/ensemble/constants.ts).
import { bundleToFile } from "./bundleModules.mjs";

/** Matches the declarations that become variables. The second group is the name. */
export const numericConstantPattern = /^(export )?const (\w+) = ([\d_ *<+]+|0x[\da-f]+);$/gm;

/** The only file outside the core whose constants become variables. */
const protocolFile = "protocol/immutableBytes.ts";

const mutableConstantsPlugin = {
  name: "mutable-constants",
  transform(code, id) {
    const path = id.replaceAll("\\", "/");
    const file = path.endsWith(`/${protocolFile}`) ? `../../${protocolFile}` : path.split("/src/core/")[1];
    if (file === undefined) return null;
    const entries = [];
    // "let" plus two spaces has the same length as "const", so all source map positions stay valid.
    const transformed = code.replace(numericConstantPattern, (_, exportKeyword = "", name, value) => {
      entries.push(`{ key: "${file}:${name}", original: ${name}, set: (value) => (${name} = value) }`);
      return `${exportKeyword}let   ${name} = ${value};`;
    });
    if (entries.length === 0) return null;
    return {
      code: `${transformed}(globalThis.coreConstants ??= []).push(${entries.join(", ")});\n`,
      map: null,
    };
  },
};

/** Returns a plugin that patches core source files to create a mutant for mutation testing. */
function createPatchPlugin(patches) {
  return {
    name: "patches",
    transform(code, id) {
      const filePatches = patches.filter(({ file }) =>
        id.replaceAll("\\", "/").endsWith(`/src/core/${file}`),
      );
      for (const { file, before, after } of filePatches) {
        if (!code.includes(before)) throw new Error(`src/core/${file} does not contain: ${before}`);
        code = code.replace(before, () => after);
      }
      return filePatches.length === 0 ? null : code;
    },
  };
}

/** Writes the bundle to `outfile`. `output` and `input` are Rolldown options. */
export function bundleSimulator(entry, outfile, { output = {}, input = {}, patches = [] } = {}) {
  const plugins = [createPatchPlugin(patches), mutableConstantsPlugin, ...(input.plugins ?? [])];
  return bundleToFile(entry, outfile, output, { ...input, plugins });
}
