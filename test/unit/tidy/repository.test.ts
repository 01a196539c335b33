import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { testedAdvice, unrelatedClauses } from "../../advice/adviceTable.ts";
import { findDataAdvice } from "./dataAdvice.ts";
import { layerOrder } from "./layerOrder.ts";
import { findTextMatching, textSourceByFile } from "./textMatching.ts";

const repoRoot = fileURLToPath(new URL("../../..", import.meta.url));
const maxColumns = 110;

/**
 * Returns the files under `dirs` whose names end in `suffix`, as slash-separated paths relative to the
 * repository root.
 */
function listFiles(dirs: readonly string[], suffix: string): string[] {
  return dirs.flatMap((dir) =>
    readdirSync(join(repoRoot, dir), { withFileTypes: true }).flatMap((entry) => {
      const path = `${dir}/${entry.name}`;
      if (entry.name === "node_modules" || path === "test/golden") return [];
      if (entry.isDirectory()) return listFiles([path], suffix);
      return path.endsWith(suffix) ? [path] : [];
    }),
  );
}

const readText = (file: string): string => readFileSync(join(repoRoot, file), "utf8");
const sourceFiles = listFiles(["protocol", "src"], ".ts");
const sourceAndViewFiles = [...sourceFiles, ...listFiles(["src"], ".tsx")];
const markdownFiles = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  ...listFiles(
    ["docs", "deploy", "integrations", "spec", "src", "protocol", "test", "compat", "bench", "scripts"],
    ".md",
  ),
];
/** READMEs that describe the files in their directory. */
const directoryReadmes = markdownFiles.filter((markdownFile) =>
  /^(?:src|protocol|compat|bench)\/.*README\.md$/.test(markdownFile),
);

/** Returns the `layerOrder` entry that a source file belongs to. */
function getLayer(file: string): string {
  const layers = layerOrder.filter((layer) => `${file}/`.startsWith(`${layer}/`));
  return layers.toSorted((a, b) => b.length - a.length)[0] ?? file;
}

/** Returns the source files that a file imports, including type-only imports. */
function listImports(file: string): string[] {
  const targets = readText(file).matchAll(/(?:from|import\()\s*"(\.[^"]+)"/g);
  return Array.from(targets, ([, target]) => join(dirname(file), target).replaceAll("\\", "/"));
}

interface Link {
  readonly description: string;
  /** The linked file or directory, relative to the repository root. */
  readonly target: string;
  readonly anchor: string | undefined;
}

/** Returns a Markdown page's links and images, except those with an absolute URL. */
function listLinks(markdownFile: string): Link[] {
  const text = readText(markdownFile).replace(/```[\s\S]*?```/g, "");
  return Array.from(text.matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g), ([, link]) => {
    const [path, anchor] = link.split("#");
    const target = path === "" ? markdownFile : join(dirname(markdownFile), path).replaceAll("\\", "/");
    return { description: `${markdownFile}: ${link}`, target, anchor };
  });
}

/** Returns the anchors in a Markdown page that links can target. */
function listAnchors(markdownFile: string): Set<string> {
  const text = readText(markdownFile).replace(/```[\s\S]*?```/g, "");
  const explicitAnchors = [...text.matchAll(/<a id="([^"]+)"/g)].map(([, id]) => id);
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading
      .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_\- ]/gu, "")
      .replaceAll(" ", "-"),
  );
  return new Set([...explicitAnchors, ...headings]);
}

/**
 * Returns the paths mentioned in a Markdown file's code spans: files, globs such as `build*.ts`, and
 * directories with a trailing slash.
 */
function listMentionedPaths(markdownFile: string): string[] {
  const names = readText(markdownFile).matchAll(/`([\w*./-]+(?:\/|\.(?:ts|mjs|java|py|go|rs)))`/g);
  return Array.from(names, ([, name]) => name);
}

/**
 * Returns whether `name`, a path or glob from a README, matches `file`, a path relative to the README's
 * directory.
 */
function matchesFile(name: string, file: string): boolean {
  if (name.endsWith("/")) return file.startsWith(name);
  const suffixPattern = name.replaceAll(".", "\\.").replaceAll("*", "[^/]*");
  return new RegExp(`(?:^|/)${suffixPattern}$`).test(file);
}

/**
 * Returns the files under a Markdown file's directory whose names end in `suffix`, as paths relative to that
 * directory.
 */
function listSiblingFiles(markdownFile: string, suffix: string): string[] {
  const dir = dirname(markdownFile);
  return listFiles([dir], suffix).map((file) => relative(dir, file).replaceAll("\\", "/"));
}

describe("the repository", () => {
  it("has no imports that violate the layer order", () => {
    const getLayerIndex = (file: string): number => layerOrder.indexOf(getLayer(file));
    const violations = sourceAndViewFiles.flatMap((file) =>
      listImports(file)
        .filter((importedFile) => getLayerIndex(importedFile) > getLayerIndex(file))
        .map((importedFile) => `${file} > ${importedFile}`),
    );
    expect(violations).to.deep.equal([]);
    expect([...new Set(sourceAndViewFiles.map(getLayer))].toSorted()).to.deep.equal(layerOrder.toSorted());
  });

  // The linter rejects cycles of static imports, but does not follow `import()`.
  it("has no import cycles, even through dynamic imports", () => {
    const visitedFiles = new Set<string>();
    const findCycles = (file: string, importers: readonly string[]): string[] => {
      if (importers.includes(file)) return [[...importers.slice(importers.indexOf(file)), file].join(" > ")];
      if (visitedFiles.has(file)) return [];
      visitedFiles.add(file);
      return listImports(file).flatMap((target) => findCycles(target, [...importers, file]));
    };
    expect(sourceAndViewFiles.flatMap((file) => findCycles(file, []))).to.deep.equal([]);
  });

  it("has no broken links in its Markdown files", () => {
    const brokenLinks = markdownFiles.flatMap(listLinks).filter(({ target, anchor }) => {
      if (!existsSync(join(repoRoot, target))) return true;
      return anchor !== undefined && target.endsWith(".md") && !listAnchors(target).has(anchor);
    });
    expect(brokenLinks.map(({ description }) => description)).to.deep.equal([]);
  });

  it("has no links that lead out of the npm package", () => {
    const { files } = JSON.parse(readText("package.json")) as { files: string[] };
    const isPackaged = (file: string): boolean =>
      [...files, "README.md", "LICENSE"].some((entry) => `${file}/`.startsWith(`${entry}/`));
    const outsideLinks = markdownFiles
      .filter(isPackaged)
      .flatMap(listLinks)
      .filter(({ target }) => !isPackaged(target));
    expect(outsideLinks.map(({ description }) => description)).to.deep.equal([]);
  });

  it("has no references to missing files in docs or comments", () => {
    const missingReferences: string[] = [];
    for (const file of [...markdownFiles, ...sourceFiles])
      for (const [name] of readText(file).matchAll(
        /(?<![\w./-])(?:src|protocol|test|compat|bench|docs|spec|scripts)\/[\w./-]+\.(?:ts|mjs|md)\b/g,
      ))
        if (!existsSync(join(repoRoot, name)) && !existsSync(join(repoRoot, dirname(file), name)))
          missingReferences.push(`${file}: ${name}`);
    expect(missingReferences).to.deep.equal([]);
  });

  it("contains every file that a directory's README mentions", () => {
    const missingReferences = directoryReadmes.flatMap((markdownFile) => {
      const files = listSiblingFiles(markdownFile, "");
      const isPresent = (name: string): boolean =>
        name.endsWith("/") ||
        files.some((file) => matchesFile(name, file)) ||
        [repoRoot, join(repoRoot, dirname(markdownFile))].some((dir) => existsSync(join(dir, name)));
      return listMentionedPaths(markdownFile).flatMap((name) =>
        isPresent(name) ? [] : [`${markdownFile}: ${name}`],
      );
    });
    expect(missingReferences).to.deep.equal([]);
  });

  it("lists every directory of src and test in the architecture and contributor guides", () => {
    const listSubdirs = (parentDir: string): string[] =>
      readdirSync(join(repoRoot, parentDir), { withFileTypes: true })
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => `${parentDir}/${name}`);
    const [architectureGuide, contributorGuide] = ["docs/architecture.md", "CONTRIBUTING.md"].map(readText);
    const componentDirs = listSubdirs("src").filter((dir) => !["src/bin", "src/node"].includes(dir));
    expect(componentDirs.filter((dir) => !architectureGuide.includes(`\n${dir} `))).to.deep.equal([]);
    expect(listSubdirs("src").filter((dir) => !contributorGuide.includes(`\`${dir}/`))).to.deep.equal([]);
    const testGuide = readText("test/README.md");
    expect(listSubdirs("test").filter((dir) => !testGuide.includes(`\`${dir}/`))).to.deep.equal([]);
  });

  it("contains every test that test/differences.md cites", () => {
    const normalizeWhitespace = (text: string): string => text.replace(/\s+/g, " ");
    const citations = normalizeWhitespace(readText("test/differences.md")).matchAll(
      /`(test\/[^`]+)`: "([^"]+)"/g,
    );
    const missingReferences = Array.from(citations, ([, file, title]) => ({ file, title })).filter(
      ({ file, title }) => !normalizeWhitespace(readText(file)).includes(title),
    );
    expect(missingReferences).to.deep.equal([]);
  });

  it("has a row in test/differences.md for each documented difference from ZooKeeper", () => {
    const rows = readText("test/differences.md");
    const uncitedDifferences = `${readText("docs/differences.md")}\n${rows}`
      .split("\n\n")
      .filter((entry) => entry.startsWith("**") && !entry.includes("`test/"))
      .map((entry) => entry.replace(/\s+/g, " ").replace(/\[([^\]]*)\]\([^)]*\)/g, "$1"))
      .flatMap((entry) => /^\*\*(.+?)\.?\*\*/.exec(entry)?.[1] ?? entry)
      .filter((title) => !rows.includes(`| ${title} |`));
    expect(uncitedDifferences).to.deep.equal([]);
  });

  it(`keeps comments within ${maxColumns} columns`, () => {
    const longLines = sourceFiles.flatMap((file) =>
      readText(file)
        .split("\n")
        .flatMap((line, index) =>
          line.length > maxColumns && /^\s*(?:\/\/|\/?\*)/.test(line) ? [`${file}:${index + 1}`] : [],
        ),
    );
    expect(longLines).to.deep.equal([]);
  });

  it("has no code that makes decisions by matching Zabra's own messages", () => {
    const simulatorFiles = listFiles(["test/simulation"], ".ts").filter((file) => !file.endsWith(".test.ts"));
    const files = [...sourceAndViewFiles, ...simulatorFiles, ...listFiles(["scripts"], ".mjs")];
    const findMatches = (file: string): string[] =>
      findTextMatching(readText(file)).map((match) => `${file}: ${match}`);
    expect(files.filter((file) => !(file in textSourceByFile)).flatMap(findMatches)).to.deep.equal([]);
    const unusedExemptions = Object.keys(textSourceByFile).filter((file) => findMatches(file).length === 0);
    expect(unusedExemptions).to.deep.equal([]);
  });

  it("recognizes the usual ways of matching a message", () => {
    const samples = [
      'text.includes("Set up a firewall")',
      'finding.next?.startsWith("cd ")',
      'label.endsWith("disk")',
      "/digest/.test(message)",
      "const pattern = /lost its logs/;",
      'reason === "the peer did not authenticate"',
      "error.message === timeoutMessage",
      "getErrorMessage(error).slice(5)",
    ];
    expect(samples.filter((sample) => findTextMatching(sample).length === 0)).to.deep.equal([]);
  });

  it("has no install scripts that npm would run or warn about", () => {
    const { scripts } = JSON.parse(readText("package.json"));
    expect(scripts).to.not.have.any.keys("preinstall", "install", "postinstall", "prepare");
  });
});

describe("advice about data", () => {
  /** These directories have help texts, or messages about znodes and test servers. */
  const otherDirPattern =
    /^src\/(console\/web|client|testing|cli\/shell|cli\/arguments|server\/config\/settings)\//;
  const flatten = (table: Readonly<Record<string, readonly string[]>>): string[] =>
    Object.entries(table).flatMap(([file, clauses]) => clauses.map((clause) => `src/${file}: ${clause}`));

  it("is listed in test/advice/adviceTable.ts", () => {
    const found = listFiles(["src"], ".ts")
      .filter((file) => !otherDirPattern.test(file))
      .flatMap((file) => findDataAdvice(readText(file)).map((clause) => `${file}: ${clause}`));
    const tested = Object.entries(testedAdvice).flatMap(([file, titles]) =>
      flatten({ [file]: Object.keys(titles) }),
    );
    const listed = [...tested, ...flatten(unrelatedClauses)];
    expect(
      found.filter((clause) => !listed.includes(clause)),
      "advice without a test",
    ).to.deep.equal([]);
    expect(
      listed.filter((clause) => !found.includes(clause)),
      "rows without advice",
    ).to.deep.equal([]);
  });

  it("has the tests that the table names", () => {
    const text = listFiles(["test/advice", "test/cli/doctor"], ".test.ts").map(readText).join();
    const titles = Object.values(testedAdvice).flatMap((titleByClause) => Object.values(titleByClause));
    expect(titles.filter((title) => !text.includes(title))).to.deep.equal([]);
  });

  it("is recognized in its usual wordings", () => {
    const samples = [
      '"the log is corrupt; delete the file"',
      '"stop the server, and then " +\n  `move ${path} elsewhere`',
      '"set the old logs aside"',
      "`run: rm -r ${dir}`",
      '`failed${isMember ? ", so empty dataDir" : ""}`',
    ];
    expect(samples.filter((sample) => findDataAdvice(sample).length === 0)).to.deep.equal([]);
  });
});
