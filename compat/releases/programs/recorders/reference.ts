/* Records reference.json: the names in the checkout's docs/reference, and its alerts. */
import { readFileSync } from "node:fs";
import type { NameGroups, Reference } from "../support/baseline.ts";
import { requireValue } from "../support/checks.ts";
import { checkoutDir, run, writeFile } from "../support/processes.ts";

function read(path: string): string {
  return readFileSync(`${checkoutDir}/${path}`, "utf8");
}

function readPage(name: string): string {
  return read(`docs/reference/${name}.md`).replaceAll("\\_", "_");
}

function captureAll(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, capture]) => capture);
}

function joinNames(names: string[]): string {
  return [...new Set(names)].join(" ");
}

/** Returns the heading and text of each section at a heading level. */
function splitSections(text: string, level = "##"): string[][] {
  return text
    .split(`\n${level} `)
    .slice(1)
    .map((item) => [item.split("\n")[0], item]);
}

/** Returns the name and cells of each table row that starts with a name. */
function parseRows(text: string): string[][] {
  return captureAll(text, /^\| (`.*) \|$/gm).map((row) => [row.split("`")[1], ...row.split(" | ")]);
}

function groupNames(pairs: string[][]): NameGroups {
  return Object.fromEntries(
    pairs.map(([, kind]) => [
      kind,
      joinNames(pairs.filter((pair) => pair[1] === kind).map(([name]) => name)),
    ]),
  );
}

const settingRows = splitSections(readPage("settings")).flatMap(([heading, text]) =>
  /^(Other|Default|Rejected)/.test(heading) ? [] : parseRows(text),
);
const settings = groupNames(
  settingRows.map(([name, , , , source = ""]) => [name, /`(-D.*)`/.exec(source)?.[1] ?? "file"]),
);
const aliases = Object.fromEntries(
  settingRows.flatMap(([name, cell]) => captureAll(cell, /alias `(\w+)`/g).map((alias) => [name, alias])),
);

const cli: Record<string, string> = Object.fromEntries(splitSections(readPage("cli")));

function parseFlags(text: string): string[] {
  return parseRows(text).flatMap(([name]) => captureAll(name, /(?:^|, )(--[\w-]+|-\w)/g));
}

// A shared connection option belongs to a command only if the command's help lists it.
const options: NameGroups = {};
for (const [heading, text] of Object.entries(cli).filter(([item]) => item.startsWith("zabra"))) {
  const help = (await run([...heading.split(" ").slice(1), "--help"])).stdout.split(/[\s,<=]+/);
  options[heading] = joinNames([
    ...parseFlags(text),
    ...parseFlags(cli["Connection options"]).filter(
      (flag) => text.includes("#connection-options") && help.includes(flag),
    ),
  ]);
}

// Only variables whose value becomes the value of one setting.
const imageVariables = Object.fromEntries(
  splitSections(readPage("cli"), "###").flatMap(([heading, text]) => {
    const image = /^Variables of (\w+)'s image$/.exec(heading)?.[1];
    if (image === undefined) return [];
    const pairs = parseRows(text.split("\n## ")[0]).flatMap(([name, , , description]) =>
      captureAll(description, /^Sets `([^`=]+)`/g).map((setting) => [name, setting]),
    );
    return [[image, Object.fromEntries(pairs)]];
  }),
);

const commands = groupNames(
  splitSections(readPage("http-api"), "###").flatMap(([heading, text]) => {
    const [method, name] = heading.split(" /commands/");
    return [name, ...captureAll(/^- Alias.*/m.exec(text)?.[0] ?? "", /`(\w+)`/g)].map((item) => [
      item,
      method,
    ]);
  }),
);

const tables = splitSections(readPage("metrics")).filter(
  ([heading]) => !/^(Names|Keys only|Observer events)/.test(heading),
);
const metrics = groupNames(
  tables.flatMap(([, text]) =>
    parseRows(text).flatMap(([, cell, type]) =>
      captureAll(cell, /`(\w+)`/g).map((name) => [
        name,
        requireValue(/gauge|counter|summary|histogram/.exec(type))[0],
      ]),
    ),
  ),
);

// Skip types that are documented but not exported.
const entryPoints: Reference["exports"] = {};
for (const entry of ["zabra", "client", "testing", "protocol"]) {
  const types: NameGroups = {};
  for (const [kind, text] of splitSections(readPage(`javascript-api/${entry}`))) {
    if (kind === "Re-exports") for (const name of captureAll(text, /`(\w+)`/g)) types[name] ??= "";
    else
      for (const [heading, body] of splitSections(text, "###").filter(
        ([, item]) => !item.includes("does not export this name"),
      )) {
        const name = requireValue(/\w+/.exec(heading))[0];
        const members = splitSections(body, "####").flatMap(([part, item]) =>
          part === "Properties"
            ? captureAll(item, /^\| <a [^|`]*`(\w+)\??`/gm)
            : /^(Methods|Accessors)/.test(part)
              ? captureAll(item, /^##### ~*(\w+)/gm)
              : [],
        );
        types[name] = joinNames([...(types[name] ? [types[name]] : []), ...members]);
      }
  }
  const module = await import(`${checkoutDir}/dist/package/${entry === "zabra" ? "index" : entry}.js`);
  const values = Object.keys(types).filter((name) => name in module);
  const members = Object.fromEntries(Object.entries(types).filter(([, names]) => names !== ""));
  entryPoints[entry === "zabra" ? entry : `zabra/${entry}`] = {
    values: joinNames(values),
    types: joinNames(Object.keys(types).filter((name) => !(name in module))),
    members,
  };
}

const chart = groupNames(
  parseRows(readPage("helm-values")).map(([name, , type]) => [
    name,
    type.startsWith("`") ? captureAll(type, /`"*(\w*)"*`/g).join("|") : requireValue(/\w+/.exec(type))[0],
  ]),
);
const alerts = groupNames(
  read("deploy/monitoring/alerts.yml")
    .split("- alert: ")
    .slice(1)
    .map((text) => [text.split("\n")[0], requireValue(/severity: (\w+)/.exec(text))[1]]),
);

const recording: Reference = {
  settings,
  aliases,
  options,
  commands,
  metrics,
  exports: entryPoints,
  chart,
  alerts,
  imageVariables,
};
writeFile(`${process.argv[3]}/reference.json`, `${JSON.stringify(recording, null, 1)}\n`);
