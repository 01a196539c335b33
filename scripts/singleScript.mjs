// Combines the program's chunks into a single script.

/**
 * Returns the source of a script that evaluates to a function. That function takes `require` and the
 * program's URL, and runs the file `main`. Each file is wrapped in a nested function, which V8 compiles on
 * first call and can include in the code cache (codeCache.mjs).
 *
 * Throws if a file contains non-ASCII characters. The script is read as Latin-1, so each multibyte character
 * would be decoded as several wrong characters.
 */
export function buildSingleScript(files, main) {
  for (const { fileName, code } of files) {
    // Without the anchor, the search is quadratic in the length of a line.
    const line = /^.*[^\0-\x7f].*/m.exec(code)?.[0].trim();
    if (line !== undefined)
      throw new Error(`${fileName}: replace the non-ASCII characters in this line with \\u escapes: ${line}`);
  }
  const wrappedFiles = files.map(
    ({ fileName, code }) => `${JSON.stringify(`./${fileName}`)}(exports, require) {\n${code}\n}`,
  );
  return `(function (require, programUrl) {
const files = {\n${wrappedFiles.join(",\n")}\n};
const loaded = new Map();
function load(name) {
  if (!Object.hasOwn(files, name)) return require(name);
  if (!loaded.has(name)) {
    loaded.set(name, {});
    files[name](loaded.get(name), load);
  }
  return loaded.get(name);
}
load(${JSON.stringify(`./${main}`)});
})\n`;
}
