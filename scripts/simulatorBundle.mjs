// Bundles a program of the simulator with the core, whose numeric constants become variables. Each is listed in the
// global `coreConstants`, through which a seed gives them small values (test/simulation/ensemble/constants.ts).
import { joinInOne } from "./joinModules.mjs";

const numericConstant = /^(export )?const (\w+) = ([\d_ *<+]+|0x[\da-f]+);$/gm;

const variableConstants = {
  name: "variable constants",
  transform(code, id) {
    const [, file] = id.replaceAll("\\", "/").split("/src/core/");
    if (file === undefined) return null;
    const entries = [];
    // "let" and two spaces are as long as "const", so every position in the file stays valid for the source map.
    const changed = code.replace(numericConstant, (_, exported = "", name, value) => {
      entries.push(`{ key: "${file}:${name}", original: ${name}, set: (value) => (${name} = value) }`);
      return `${exported}let   ${name} = ${value};`;
    });
    if (entries.length === 0) return null;
    return { code: `${changed}(globalThis.coreConstants ??= []).push(${entries.join(", ")});\n`, map: null };
  },
};

/** Replaces text in files of the core, for a mutant. */
function patching(patches) {
  return {
    name: "patches",
    transform(code, id) {
      const own = patches.filter(({ file }) => id.replaceAll("\\", "/").endsWith(`/src/core/${file}`));
      for (const { file, before, after } of own) {
        if (!code.includes(before)) throw new Error(`src/core/${file} does not contain: ${before}`);
        code = code.replace(before, () => after);
      }
      return own.length === 0 ? null : code;
    },
  };
}

/** Writes the bundle to `outfile`. `output` and `input` have options of Rolldown. */
export function bundleSimulator(entry, outfile, { output = {}, input = {}, patches = [] } = {}) {
  const plugins = [patching(patches), variableConstants, ...(input.plugins ?? [])];
  return joinInOne(entry, outfile, output, { ...input, plugins });
}
