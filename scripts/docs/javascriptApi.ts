import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const pagesDir = "docs/reference/javascript-api";
const notice = formatNotice("the docstrings in src/ and protocol/");

interface EntryPoint {
  /** The key in the `exports` field of package.json. */
  readonly subpath: string;
  /** The page's file name, without the extension. */
  readonly page: string;
  readonly summary: string;
  readonly introduction: string;
}

/** A name that several entry points export is described on the page of the first one in this list. */
const entryPoints: readonly EntryPoint[] = [
  {
    subpath: "./client",
    page: "client",
    summary: "The ZooKeeper client, its error classes, and recipes such as locks, caches and queues",
    introduction: `See [Node.js client](../../client.md) and [Recipes](../../client/recipes.md) for examples. This page describes the
Node.js build. In a browser, \`connect\` accepts only WebSocket URLs, \`tls\` accepts no certificates, and
\`kerberos\` is not supported.

Every error class on this page extends \`ZooKeeperError\`.`,
  },
  {
    subpath: "./testing",
    page: "testing",
    summary: "A test server with fault injection",
    introduction: `See [Testing with Zabra](../../testing.md) for examples, and the [test API reference](../test-api.md) for the faults and
the HTTP control API.`,
  },
  {
    subpath: "./protocol",
    page: "protocol",
    summary: "Codecs and constants for ZooKeeper's wire protocols and file formats",
    introduction: `This entry point performs no I/O. Most records and enumerations, such as \`Stat\` and \`OpCode\`, are both a constant and
a TypeScript type of the same name. The [protocol specification](../../../spec/README.md) describes the formats.`,
  },
  {
    subpath: ".",
    page: "zabra",
    summary:
      "`startServer`, which runs a server in your process, and the most common client and testing exports",
    introduction: "See [Embedding a server](../../embedding.md) for examples.",
  },
];

/** An export that is described on another page. */
interface Reexport {
  readonly page: string;
  readonly name: string;
  readonly targetPage: string;
}

/** Generates one page per entry point of the package from the docstrings, using TypeDoc. */
export function generateJavascriptApiReference(): GeneratedPages {
  const outDir = mkdtempSync(join(tmpdir(), "zabra-typedoc-"));
  try {
    const args = ["scripts/typedoc/render.mjs", outDir, ...listEntryArguments()];
    // NODE_OPTIONS may load tsx, which would slow down loading the TypeScript compiler.
    const env = { ...process.env, NODE_OPTIONS: "" };
    execFileSync(process.execPath, args, { cwd: root, env, stdio: "inherit" });
    const readOutput = (name: string): string => readFileSync(join(outDir, name), "utf8");
    const reexports = JSON.parse(readOutput("reexports.json")) as Reexport[];
    const bodies = new Map(entryPoints.map(({ page }) => [page, tidyMarkdown(readOutput(`${page}.md`))]));
    bodies.set("client", abbreviateStat(bodies.get("client") ?? ""));
    const pages = entryPoints.map((entry) => [
      `${pagesDir}/${entry.page}.md`,
      formatPage(entry, bodies, reexports),
    ]);
    return { [`${pagesDir}/README.md`]: formatIndex(), ...Object.fromEntries(pages) };
  } finally {
    rmSync(outDir, { recursive: true, force: true });
  }
}

/** Returns `PAGE=SOURCE_FILE` for each entry point. Throws if the list above differs from package.json. */
function listEntryArguments(): string[] {
  const manifest = readFileSync(join(root, "package.json"), "utf8");
  const { exports } = JSON.parse(manifest) as { exports: Record<string, { types: string }> };
  const exported = Object.keys(exports).filter((subpath) => subpath !== "./package.json");
  const described = entryPoints.map(({ subpath }) => subpath);
  if (exported.toSorted().join() !== described.toSorted().join())
    throw new Error(`package.json exports ${exported.join(", ")}; update entryPoints to match`);
  return entryPoints.map(({ subpath, page }) => {
    const sourceFile = exports[subpath].types.replace(/^\.\/dist\/package\/types\/(.*)\.d\.ts$/, "$1.ts");
    return `${page}=${sourceFile}`;
  });
}

/** Removes the parts of TypeDoc's output that carry no information for a reader. */
function tidyMarkdown(markdown: string): string {
  const sections = markdown.replaceAll("\r\n", "\n").split(/^(?=#+ |<a id="[^"]+"><\/a>$|\*\*\*$)/m);
  const isRedundant = (section: string): boolean =>
    section.startsWith("***") ||
    // The signature already shows a return type. Keep the section only for its links or description.
    /^#+ Returns\n\n(?:`[^`\n]*`|[\\<>|[\] ,])+\s*$/.test(section);
  return sections
    .filter((section) => !isRedundant(section))
    .map((section) => section.replace(/^#+ Get Signature\n\n/, ""))
    .join("")
    .trim();
}

/** Restores the name of the `Stat` type, which TypeDoc expands into its eleven fields wherever it appears. */
function abbreviateStat(markdown: string): string {
  return markdown
    .replaceAll(/^\| `stat\??\.\w+` \|.*\n/gm, "")
    .replaceAll(/\\\{\s+`czxid`:[^}]*\}/g, "[`Stat`](protocol.md#api-stat)")
    .replaceAll(/\{\s+czxid:[^}]*\}/g, "Stat");
}

function getSpecifier({ subpath }: EntryPoint): string {
  return `zabra${subpath.slice(1)}`;
}

/** Returns the anchor of each export that a page describes, by name. */
function listAnchors(body: string): Map<string, string> {
  const headings = body.matchAll(/^<a id="([^"]+)"><\/a>\n\n### (.*)$/gm);
  return new Map(Array.from(headings, ([, anchor, title]) => [title.replaceAll(/[~\\()]/g, ""), anchor]));
}

function formatPage(
  entry: EntryPoint,
  bodies: ReadonlyMap<string, string>,
  allReexports: readonly Reexport[],
): string {
  const formatLink = (page: string, name: string): string => {
    const anchor = listAnchors(bodies.get(page) ?? "").get(name);
    if (anchor === undefined) throw new Error(`${page}.md has no section for ${name}`);
    return `[\`${name}\`](${page === entry.page ? "" : `${page}.md`}#${anchor})`;
  };
  const body = bodies.get(entry.page) ?? "";
  const contents = body
    .split(/^## /m)
    .slice(1)
    .map((group) => {
      const links = [...listAnchors(group).keys()].toSorted().map((name) => formatLink(entry.page, name));
      return `- **${group.slice(0, group.indexOf("\n"))}:** ${links.join(", ")}`;
    });
  const reexports = allReexports
    .filter(({ page }) => page === entry.page)
    .map(({ targetPage, name }) => formatLink(targetPage, name));
  const blocks = [notice, `# \`${getSpecifier(entry)}\``, `${entry.summary}.`, entry.introduction];
  blocks.push(contents.join("\n"), body);
  if (reexports.length > 0) blocks.push("## Re-exports", reexports.toSorted().join(", "));
  return `${blocks.join("\n\n")}\n`;
}

function formatIndex(): string {
  const rows = entryPoints
    .toSorted((a, b) => a.subpath.length - b.subpath.length)
    .map((entry) => [`[\`${getSpecifier(entry)}\`](${entry.page}.md)`, entry.summary]);
  return `${notice}

# JavaScript API reference

The package has four entry points. Each one works with \`import\` and \`require\`, and includes TypeScript declarations.
See [Installing](../../installing.md#npm-package) for how to build the package and add it to your project.

${formatTable(["Entry point", "Contents"], rows)}
`;
}
