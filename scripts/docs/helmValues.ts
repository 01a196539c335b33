import { readFileSync } from "node:fs";
import { formatNotice, formatTable, type GeneratedPages } from "./markdown.ts";

/** The parts of JSON Schema that the reference displays. */
interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly definitions?: Readonly<Record<string, Schema>>;
}

/** A key in values.yaml. */
interface ValueEntry {
  /** The value as written. Empty if the key starts a block mapping. */
  readonly text: string;
  /** The comment directly above the key. */
  readonly comment: string;
  /** The title in the closest `## Title` comment above the key. */
  readonly section: string;
}

/** Returns the keys of values.yaml by dotted path. Supports block mappings with single-line values. */
function parseValues(yaml: string): Map<string, ValueEntry> {
  const entries = new Map<string, ValueEntry>();
  let keys: string[] = [];
  let commentLines: string[] = [];
  let section = "";
  for (const line of yaml.split("\n")) {
    const content = line.trim();
    if (content.startsWith("# ")) {
      commentLines.push(content.slice(2));
      continue;
    }
    if (content.startsWith("## ")) section = content.slice(3);
    else if (content !== "") {
      const match = /^((?: {2})*)(\w+):(?: (.+))?$/.exec(line);
      if (match === null) throw new Error(`values.yaml has a line that the generator cannot parse: ${line}`);
      const [, indent, key, text = ""] = match;
      keys = [...keys.slice(0, indent.length / 2), key];
      entries.set(keys.join("."), { text, comment: commentLines.join(" "), section });
    }
    commentLines = [];
  }
  return entries;
}

/** Yields the path and schema of every value that has no declared properties of its own. */
function* listLeaves(schema: Schema, root: Schema, prefix: string = ""): Generator<[string, Schema]> {
  for (const [key, property] of Object.entries(schema.properties ?? {})) {
    const resolved = { ...root.definitions?.[property.$ref?.split("/").at(-1) ?? ""], ...property };
    if (resolved.properties === undefined) yield [prefix + key, resolved];
    else yield* listLeaves(resolved, root, `${prefix}${key}.`);
  }
}

function formatType(schema: Schema): string {
  if (schema.enum !== undefined) return schema.enum.map((value) => `\`${value || '""'}\``).join(", ");
  // Null and the empty string only serve to clear a value.
  const types = [schema.type ?? []]
    .flat()
    .filter((type) => type !== "null" && (type !== "string" || schema.maxLength !== 0));
  const { minimum, maximum } = schema;
  if (minimum === undefined) return types.join(" or ");
  return `${types.join(" or ")}, ${maximum === undefined ? `at least ${minimum}` : `${minimum} to ${maximum}`}`;
}

/** Returns the default of a value. A block mapping is converted to flow style. */
function formatDefault(path: string, entries: ReadonlyMap<string, ValueEntry>): string {
  const entry = entries.get(path);
  if (entry === undefined) return "not set";
  const children = [...entries]
    .filter(([childPath]) => childPath.startsWith(`${path}.`))
    .map(([childPath, { text }]) => `${childPath.slice(path.length + 1)}: ${text}`);
  return `\`${entry.text || `{ ${children.join(", ")} }`}\``;
}

/** Returns the section of a value, or of its closest parent in values.yaml. */
function findSection(path: string, entries: ReadonlyMap<string, ValueEntry>): string {
  return entries.get(path.split(".")[0])?.section ?? "Aliases and subchart values";
}

export function generateHelmValuesReference(): GeneratedPages {
  const entries = parseValues(readRepositoryFile("deploy/chart/values.yaml"));
  const schema: Schema = JSON.parse(readRepositoryFile("deploy/chart/values.schema.json"));
  const leaves = [...listLeaves(schema, schema)];
  for (const path of entries.keys())
    if (!leaves.some(([leaf]) => `${leaf}.`.startsWith(`${path}.`) || path.startsWith(`${leaf}.`)))
      throw new Error(`${path} is in values.yaml, but not in values.schema.json`);

  // Follow the order of values.yaml. Values without a default come last in their group.
  const paths = [...entries.keys()];
  const getRank = (path: string): number => {
    if (entries.has(path)) return paths.indexOf(path);
    const [group] = path.split(".");
    const lastIndex = paths.findLastIndex((candidate) => candidate.split(".")[0] === group);
    return lastIndex === -1 ? paths.length : lastIndex + 0.5;
  };
  const rowsBySection = new Map<string, string[][]>();
  for (const [path, leaf] of leaves.toSorted(([a], [b]) => getRank(a) - getRank(b))) {
    const description = entries.get(path)?.comment || leaf.description;
    if (!description)
      throw new Error(`${path} needs a comment in values.yaml or a description in the schema`);
    const section = findSection(path, entries);
    const row = [`\`${path}\``, formatType(leaf), formatDefault(path, entries), description];
    rowsBySection.set(section, [...(rowsBySection.get(section) ?? []), row]);
  }

  const parts = [
    formatNotice("deploy/chart/values.yaml and deploy/chart/values.schema.json"),
    "# Helm values reference",
    "This page lists every value of the [Helm chart](../../deploy/chart/README.md). The chart rejects unknown and invalid\nvalues.",
    ...[...rowsBySection].flatMap(([section, rows]) => [
      `## ${section}`,
      formatTable(["Value", "Type", "Default", "Meaning"], rows),
    ]),
  ];
  return { "docs/reference/helm-values.md": `${parts.join("\n\n")}\n` };
}

/** Reads a file by its path relative to the repository root, with normalized line endings. */
function readRepositoryFile(path: string): string {
  return readFileSync(new URL(`../../${path}`, import.meta.url), "utf8").replaceAll("\r\n", "\n");
}
