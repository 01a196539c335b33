import { structuredPatch, type StructuredPatchHunk } from "diff";
import type { ACL } from "../../../protocol/records/client.ts";
import { getEffectiveAcl, openAcl } from "../../client/subtree/batchOps.ts";
import type { Change } from "../../client/subtree/diff.ts";
import { formatAclEntry } from "../../client/subtree/jsonLinesFormat.ts";
import { decodeText, type ZnodeSource } from "../../client/subtree/znodeSource.ts";
import { isSameAcl } from "../../core/auth/aclFormat.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { formatJson, isJson } from "../../util/json.ts";

/** One side of a diff. */
interface Side {
  /** Follows the path in the header. */
  readonly label: string;
  /** Null if there is nothing to display, which differs from an empty line. */
  readonly text: string | null;
}

const missingSide: Side = { label: "(does not exist)", text: null };

/**
 * Returns the maximum number of added and removed lines for which the shortest diff is computed. That takes
 * quadratic time, so the limit keeps the time proportional to the size. Beyond it, all lines are replaced.
 */
function getMaxEditLength(oldText: string, newText: string): number {
  return 100 + 2 * Math.ceil(Math.sqrt(oldText.length + newText.length));
}

/** Returns a unified diff of the data and the ACL that a change writes or deletes, or "". */
export function formatChange(change: Change, currentZnodes: ZnodeSource): string {
  const { path } = change;
  const oldZnode = currentZnodes.get(path);
  if (change.kind === "set") return diffData(path, describeData(oldZnode?.data), describeData(change.data));
  if (change.kind === "acl") return diffSides(path, describeAcl(oldZnode?.acl), describeAcl(change.acl));
  if (change.kind !== "create" && change.kind !== "delete") return "";
  const newZnode = change.kind === "create" ? change.znode : undefined;
  const dataDiff = diffData(path, describeData(oldZnode?.data), describeData(newZnode?.data));
  if (isSameAcl(getEffectiveAcl((newZnode ?? oldZnode)?.acl ?? []), openAcl)) return dataDiff;
  return dataDiff + diffSides(path, describeAcl(oldZnode?.acl), describeAcl(newZnode?.acl));
}

function describeData(data: Uint8Array | null | undefined): Side {
  if (data === undefined) return missingSide;
  if (data === null) return { label: "(null)", text: null };
  const text = decodeText(data);
  if (text !== null) return { label: "", text };
  const base64 = Buffer.from(data).toString("base64");
  return { label: "(base64)", text: base64.replace(/.{76}(?=.)/g, "$&\n") };
}

function describeAcl(acl: readonly ACL[] | undefined): Side {
  if (acl === undefined) return missingSide;
  const entries = getEffectiveAcl(acl).map((entry) => escapeInvisible(formatAclEntry(entry)));
  return { label: "(ACL)", text: entries.join("\n") };
}

/** Indents single-line JSON before comparing it, unless that would hide the only difference. */
function diffData(path: string, oldSide: Side, newSide: Side): string {
  const [oldJson, newJson] = [oldSide, newSide].map((side) =>
    side.text !== null && !side.text.trim().includes("\n") && isJson(side.text)
      ? { label: "(JSON, indented)", text: formatJson(side.text, "lines") }
      : side,
  );
  return oldJson.text === newJson.text
    ? diffSides(path, oldSide, newSide)
    : diffSides(path, oldJson, newJson);
}

function diffSides(path: string, oldSide: Side, newSide: Side): string {
  const header = [`--- ${path} ${oldSide.label}`, `+++ ${path} ${newSide.label}`].map((line) =>
    line.endsWith(" ") ? line.slice(0, -1) : line,
  );
  const lines = header.concat(diffLines(oldSide.text, newSide.text));
  return lines.map((line) => `${escapeInvisible(line, "\t")}\n`).join("");
}

function diffLines(oldText: string | null, newText: string | null): string[] {
  // With the added line feeds, a value's own final line feed is displayed as an empty line.
  const patch =
    oldText === null || newText === null
      ? undefined
      : structuredPatch("", "", `${oldText}\n`, `${newText}\n`, "", "", {
          context: 3,
          maxEditLength: getMaxEditLength(oldText, newText),
        });
  return (patch?.hunks ?? replaceAllLines(oldText, newText)).flatMap(
    ({ oldStart, oldLines, newStart, newLines, lines }) => [
      `@@ -${oldStart},${oldLines} +${newStart},${newLines} @@`,
      ...lines,
    ],
  );
}

function replaceAllLines(oldText: string | null, newText: string | null): StructuredPatchHunk[] {
  const removed = oldText?.split("\n").map((line) => `-${line}`) ?? [];
  const added = newText?.split("\n").map((line) => `+${line}`) ?? [];
  const [oldLines, newLines, lines] = [removed.length, added.length, removed.concat(added)];
  if (lines.length === 0) return [];
  return [{ oldStart: Math.min(1, oldLines), oldLines, newStart: Math.min(1, newLines), newLines, lines }];
}
