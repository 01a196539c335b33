// Builds the web console into dist/console: index.html, console.js, charts.js, console.css and client.js.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { transform } from "esbuild";
import { rolldown } from "rolldown";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const sourceDir = join(root, "src/console/web");
const outputDir = join(root, "dist", "console");
const clientModule = join(root, "src/client/browser/browserClient.ts");

/**
 * Bundles a module and its dependencies for browsers, and returns the paths of the bundled modules. The
 * output is `file`, unless `outputOptions` names a directory.
 */
async function bundleForBrowser(entry, file, outputOptions) {
  const bundle = await rolldown({
    cwd: root,
    platform: "browser",
    tsconfig: join(sourceDir, "tsconfig.json"),
    input: entry,
    transform: { target: "es2023", define: { "process.env.NODE_ENV": '"production"' } },
  });
  const { output: chunks } = await bundle.write({
    file,
    comments: false,
    codeSplitting: false,
    ...outputOptions,
  });
  await bundle.close();
  return chunks.flatMap(({ modules }) => Object.keys(modules).map((path) => relative(root, path)));
}

/**
 * Builds the browser client for use with bundlers: `browser.mjs` for `import` and `browser.js` for `require`.
 */
export async function buildBrowserClient(dir) {
  await bundleForBrowser(clientModule, join(dir, "browser.js"), { format: "cjs" });
  return bundleForBrowser(clientModule, join(dir, "browser.mjs"), { format: "es" });
}

/** Concatenates the stylesheets into console.css: design.css, parts.css, and then each view's styles. */
async function bundleStyles() {
  const baseStyles = ["design.css", "parts.css"];
  const stylesheets = readdirSync(sourceDir, { recursive: true, encoding: "utf8" }).filter((name) =>
    name.endsWith(".css"),
  );
  const viewStyles = stylesheets.filter((name) => !baseStyles.includes(name)).sort();
  const text = [...baseStyles, ...viewStyles]
    .map((name) => readFileSync(join(sourceDir, name), "utf8"))
    .join("\n");
  const { code } = await transform(text, { loader: "css", minify: true });
  writeFileSync(join(outputDir, "console.css"), code);
}

const minifiedOutputOptions = { format: "es", minify: true };

/** Builds the console and returns the repository-relative paths of the bundled modules. */
export async function buildConsole() {
  rmSync(outputDir, { recursive: true, force: true });
  mkdirSync(outputDir, { recursive: true });
  copyFileSync(join(sourceDir, "index.html"), join(outputDir, "index.html"));
  await bundleStyles();
  return [
    ...(await bundleForBrowser(clientModule, join(outputDir, "client.js"), minifiedOutputOptions)),
    // The console bundles only the parts of the client that it uses, so browsers do not download the rest.
    ...(await bundleForBrowser(join(sourceDir, "main.tsx"), undefined, {
      ...minifiedOutputOptions,
      codeSplitting: true,
      dir: outputDir,
      entryFileNames: "console.js",
      chunkFileNames: "charts.js",
    })),
  ];
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildConsole();
