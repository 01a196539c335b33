// Finds messages that tell the user to delete, move, mount or override data. test/advice/adviceTable.ts must
// list each of them.

const verbs =
  "delete|remove|move|rename|mount|remount|unmount|restore|replace|overwrite|copy|clear|empty|erase|wipe|" +
  "discard|truncate|reset|purge|resync";
/** What precedes an imperative: the start of a string, of a sentence or of a clause. */
const clauseStart = String.raw`(?<=^|[.,;:] |\b(?:and|or|then|so|first|manually) )`;
const imperativePattern = new RegExp(String.raw`${clauseStart}(?:${verbs}) (?:[^.,;]|\.(?=\w)){1,90}`, "gi");
const dataPattern =
  /\b(?:data|logs?|snapshots?|volumes?|disk|tmpfs|backup|director(?:y|ies)|files?|znodes?|contents|mounts?|it|them)\b|Dir|Epoch|version-2|<>/;
/** Commands, settings and files that change or give up data, wherever they are mentioned. */
const overridePattern =
  /\b(?:mv|rm) -\w+|\baside\b|file named initialize|create the file <>|touch <>|trust\.empty=true|--repair\b|add --force|use --force|zabra purge <>|--renew-anon-volumes|ZABRA_ACCEPT_\w+=true|resync this server/g;

const stringPattern = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`/gs;

/** Returns a file's strings. Concatenations are joined, and `<>` stands for a substitution. */
function listStrings(source: string): string[] {
  let code = source.replace(/^\s*(?:\/\/|\/?\*).*/gm, "");
  const nestedStrings: string[] = [];
  const innermostSubstitution = /\$\{([^{}]*)\}/g;
  for (let previous = ""; previous !== code;) {
    previous = code;
    code = code.replace(innermostSubstitution, (_, expression: string) => {
      nestedStrings.push(...(expression.match(stringPattern) ?? []));
      return "<>";
    });
  }
  const strings =
    code.replace(/["'`] \+\s*["'`]/g, "\0").match(/(["'`])(?:(?!\1)[^\\\n\0]|\\.)*(?:\0.*|\1)/g) ?? [];
  return [...strings, ...nestedStrings].map((text) =>
    text
      .slice(1)
      .replaceAll("\0", "")
      .replace(/["'`][^"'`]*$/, ""),
  );
}

/** Returns the clauses of advice about data in source code, without duplicates. */
export function findDataAdvice(source: string): string[] {
  const clauses = listStrings(source).flatMap((text) => [
    ...(text.match(imperativePattern) ?? []).filter((clause) => dataPattern.test(clause)),
    ...(text.includes(" ") ? (text.match(overridePattern) ?? []) : []),
  ]);
  return [...new Set(clauses.map((clause) => clause.split(" ").slice(0, 5).join(" ").trim()))];
}
