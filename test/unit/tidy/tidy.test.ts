import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join, normalize, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { roomOrder } from "./roomOrder.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const columnsMax = 110;

/** Files of the repository with one of these endings, as paths from its top with slashes. */
function filesOf(folders: readonly string[], ending: string): string[] {
  return folders.flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .map((name) => join(folder, name).replaceAll("\\", "/"))
      .filter((file) => file.endsWith(ending) && !/node_modules|^test\/golden\//.test(file)),
  );
}

const textOf = (file: string): string => readFileSync(join(root, file), "utf8");
const sources = filesOf(["protocol", "src"], ".ts");
const pages = [
  "README.md",
  "CONTRIBUTING.md",
  ...filesOf(["docs", "spec", "src", "protocol", "test", "compat", "bench"], ".md"),
];
/** Pages about the files of their folder. */
const folderPages = pages.filter((page) => /^(?:src|protocol|compat|bench)\/.*README\.md$/.test(page));

/** The line of `roomOrder` that a source file belongs to. */
function roomOf(file: string): string {
  if (roomOrder.includes(file)) return file;
  const parts = file.split("/");
  return parts.slice(0, Math.min(parts[0] === "protocol" ? 1 : 3, parts.length - 1)).join("/");
}

/** The source files that a file imports, with the types that it imports. */
function importsOf(file: string): string[] {
  const targets = textOf(file).matchAll(/(?:from|import\()\s*"(\.[^"]+)"/g);
  return Array.from(targets, ([, target]) => join(dirname(file), target).replaceAll("\\", "/"));
}

/** The names by which a link can reach a place in a page. */
function anchorsOf(page: string): Set<string> {
  const text = textOf(page).replace(/```[\s\S]*?```/g, "");
  const named = [...text.matchAll(/<a id="([^"]+)"/g)].map(([, id]) => id);
  const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
    heading
      .replace(/\[([^\]]*)\]\([^)]*\)/g, "$1")
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_\- ]/gu, "")
      .replaceAll(" ", "-"),
  );
  return new Set([...named, ...headings]);
}

/** What a page names in code: files, groups such as `build*.ts`, and folders with a slash at the end. */
function namesIn(page: string): string[] {
  const names = textOf(page).matchAll(/`([\w*./-]+(?:\/|\.(?:ts|mjs|java|py|go|rs)))`/g);
  return Array.from(names, ([, name]) => name);
}

/** Tells whether a name stands for a file, whose path begins in the folder of the page. */
function standsFor(name: string, file: string): boolean {
  if (name.endsWith("/")) return file.startsWith(name);
  const end = name.replaceAll(".", "\\.").replaceAll("*", "[^/]*");
  return new RegExp(`(?:^|/)${end}$`).test(file);
}

/** The files below the folder of a page, with paths that begin there. */
function filesBeside(page: string, ending: string): string[] {
  const folder = dirname(page);
  return filesOf([folder], ending).map((file) => relative(folder, file).replaceAll("\\", "/"));
}

describe("the repository", () => {
  it("imports in each folder only what stands before it in the order of folders", () => {
    const files = [...sources, ...filesOf(["src"], ".tsx")];
    const place = (file: string): number => roomOrder.indexOf(roomOf(file));
    const against = files.flatMap((file) =>
      importsOf(file)
        .filter((imported) => place(imported) > place(file))
        .map((imported) => `${file} > ${imported}`),
    );
    expect(against).to.deep.equal([]);
    expect([...new Set(files.map(roomOf))].toSorted()).to.deep.equal(roomOrder.toSorted());
  });

  it("has no link that leads nowhere", () => {
    const broken: string[] = [];
    for (const page of pages) {
      const text = textOf(page).replace(/```[\s\S]*?```/g, "");
      for (const [, link] of text.matchAll(/\]\(([^)\s]+)\)/g)) {
        if (/^[a-z]+:/.test(link)) continue;
        const [path, anchor] = link.split("#");
        const target = path === "" ? page : normalize(join(dirname(page), path)).replaceAll("\\", "/");
        const isThere = existsSync(join(root, target));
        const isNamed = anchor === undefined || !target.endsWith(".md") || anchorsOf(target).has(anchor);
        if (!isThere || !isNamed) broken.push(`${page}: ${link}`);
      }
    }
    expect(broken).to.deep.equal([]);
  });

  it("names no file that does not exist, in pages and comments", () => {
    const missing: string[] = [];
    for (const file of [...pages, ...sources])
      for (const [name] of textOf(file).matchAll(
        /(?<![\w./-])(?:src|protocol|test|compat|bench|docs|spec|scripts)\/[\w./-]+\.(?:ts|mjs|md)\b/g,
      ))
        if (!existsSync(join(root, name)) && !existsSync(join(root, dirname(file), name)))
          missing.push(`${file}: ${name}`);
    expect(missing).to.deep.equal([]);
  });

  it("has each file that the README of a folder names", () => {
    const missing = folderPages.flatMap((page) => {
      const files = filesBeside(page, "");
      const isThere = (name: string): boolean =>
        name.endsWith("/") ||
        files.some((file) => standsFor(name, file)) ||
        [root, join(root, dirname(page))].some((folder) => existsSync(join(folder, name)));
      return namesIn(page).flatMap((name) => (isThere(name) ? [] : [`${page}: ${name}`]));
    });
    expect(missing).to.deep.equal([]);
  });

  it("has no module that the README of its folder, or of the one above, leaves out", () => {
    const unnamed = folderPages.flatMap((page) => {
      const names = namesIn(page);
      const inner = folderPages.map((other) => relative(dirname(page), dirname(other))).filter(Boolean);
      return filesBeside(page, ".ts")
        .filter((file) => !inner.some((folder) => file.startsWith(`${folder}/`)))
        .flatMap((file) => (names.some((name) => standsFor(name, file)) ? [] : [`${page}: ${file}`]));
    });
    expect(unnamed).to.deep.equal([]);
  });

  it("shows every folder of src and test on the maps", () => {
    const foldersOf = (top: string): string[] =>
      readdirSync(join(root, top), { withFileTypes: true })
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => `${top}/${name}`);
    const [map, table] = ["docs/architecture.md", "CONTRIBUTING.md"].map(textOf);
    const programs = foldersOf("src").filter((folder) => !["src/bin", "src/node"].includes(folder));
    expect(programs.filter((folder) => !map.includes(`\n${folder} `))).to.deep.equal([]);
    const all = [...foldersOf("src"), ...foldersOf("test")];
    expect(all.filter((folder) => !table.includes(`\`${folder}/`))).to.deep.equal([]);
  });

  it("has the tests that show the differences from Apache", () => {
    const plain = (text: string): string => text.replace(/\s+/g, " ");
    const named = plain(textOf("test/differences.md")).matchAll(/`(test\/[^`]+)`: "([^"]+)"/g);
    const missing = Array.from(named, ([, file, title]) => ({ file, title })).filter(
      ({ file, title }) => !plain(textOf(file)).includes(title),
    );
    expect(missing).to.deep.equal([]);
  });

  it("has the tests that the register of bugs names", () => {
    const titles = filesOf(["test"], ".test.ts").flatMap((file) => textOf(file).match(/(it|describe)\(.*/g));
    const [, register] = textOf("docs/reliability.md").split("## Bugs that were found");
    const named = Array.from(register.matchAll(/`([^`]+)` \|$/gm), ([, words]) => words);
    expect(named).to.have.length.above(5);
    expect(named.filter((words) => !titles.some((title) => title?.includes(words)))).to.deep.equal([]);
  });

  it("names a test or the code for each difference from Apache", () => {
    const rows = textOf("test/differences.md");
    const unnamed = textOf("docs/differences.md")
      .split("\n\n")
      .filter((entry) => entry.startsWith("**") && !entry.includes("`test/"))
      .map((entry) => entry.replace(/\s+/g, " ").replace(/\[([^\]]*)\]\([^)]*\)/g, "$1"))
      .flatMap((entry) => /^\*\*(.+?)\.?\*\*/.exec(entry)?.[1] ?? entry)
      .filter((title) => !rows.includes(`| ${title} |`));
    expect(unnamed).to.deep.equal([]);
  });

  it(`keeps comments within ${columnsMax} columns`, () => {
    const wide = sources.flatMap((file) =>
      textOf(file)
        .split("\n")
        .flatMap((line, index) =>
          line.length > columnsMax && /^\s*(?:\/\/|\/?\*)/.test(line) ? [`${file}:${index + 1}`] : [],
        ),
    );
    expect(wide).to.deep.equal([]);
  });

  /**
   * May look into messages: the first for errors of others that have no data, the second to put those of the
   * client library into other words.
   */
  const readers = ["src/core/thrown.ts", "src/tools/connection/explainConnection.ts"];
  const looksIntoMessage =
    /(?:\bmessage|\berrorText\([^()]*\)|\bString\((?:error|cause|reason|thrown)\))\s*\??\.(?:match(?:All)?|includes|startsWith|endsWith|slice|substring|replace(?:All)?|split|indexOf|search)\(|\.(?:test|exec)\(\s*(?:[\w.]+\.)?(?:message\b|errorText\()/;

  it("takes the meaning of an error from its data, never from its message", () => {
    const looking = sources.filter((file) => !readers.includes(file) && looksIntoMessage.test(textOf(file)));
    expect(looking).to.deep.equal([]);
  });

  it("has no script that npm runs, or warns about, where the package is installed", () => {
    const { scripts } = JSON.parse(textOf("package.json"));
    expect(scripts).to.not.have.any.keys("preinstall", "install", "postinstall", "prepare");
  });
});
