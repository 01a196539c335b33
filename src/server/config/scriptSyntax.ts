import { concernsServer } from "./jvmOptions.ts";

/** Lines that pass nothing to the server: comments, help text and client options. */
const IRRELEVANT_LINE = /^(#|echo\b|(export\s+)?(CLIENT_JVMFLAGS|ZOO_DATADIR_AUTOCREATE)=)/;
const ASSIGNMENT = /^(?:(?:export|readonly|declare(?:\s+-\w+)?)\s+)?(\w+)\+?=(.*)/;
const SOURCED_FILE = /(?:^|[;&|{]|\b(?:then|else|do))\s*(?:\.|source)\s+((?:"[^"]*"|[^\s;&|"]){1,999})/g;
const ARGUMENT_FILE = /(?:(?<=^|[\s"'=(])@|-XX:VMOptionsFile=)([^\s;&|)`]+)/g;
const SUBSTITUTED_FILE = /(?:\$\(|`)(?:cat\s|<)\s*([^\s;&|)`]+)/g;

/** Matches `$NAME`, `${NAME}` and the start of other variable expansions. */
const VARIABLE = /\$\{?([A-Za-z_]\w*)/g;

/** The parts of a shell script line that can pass JVM options to the server. */
export interface ScriptLine {
  readonly line: number;
  /** The server's system properties that the line sets with `-D`. */
  readonly properties: readonly string[];
  /** Variables that the line expands. */
  readonly variables: readonly string[];
  /** Sourced scripts and option files, as written but with quotes removed. */
  readonly files: readonly string[];
  readonly assignment: { readonly name: string; readonly value: string } | null;
}

/** Scans a shell script without running it. */
export function parseScript(text: string): ScriptLine[] {
  const lines: ScriptLine[] = [];
  let isSkipped = false;
  for (const [index, untrimmed] of text.split("\n").entries()) {
    const line = untrimmed.trim();
    isSkipped ||= IRRELEVANT_LINE.test(line);
    if (!isSkipped) lines.push(parseLine(line.split(/\s#/)[0], index + 1));
    isSkipped &&= line.endsWith("\\") && !line.startsWith("#");
  }
  return lines;
}

function parseLine(code: string, line: number): ScriptLine {
  const find = (pattern: RegExp): string[] => Array.from(code.matchAll(pattern), ([, found]) => found);
  const unquote = (word: string): string => word.replace(/["']/g, "");
  const assignment = ASSIGNMENT.exec(code);
  // Check only lines that mention options, because ZooKeeper's scripts also use cat to read the PID file and
  // myid.
  const substituted = /FLAGS|OPT|ARGS/.test(code) ? find(SUBSTITUTED_FILE) : [];
  return {
    line,
    properties: find(/(?<![\w-])-D([\w.-]+)/g).filter(concernsServer),
    variables: find(VARIABLE),
    files: [...find(SOURCED_FILE), ...find(ARGUMENT_FILE), ...substituted].map(unquote),
    assignment: assignment === null ? null : { name: assignment[1], value: unquote(assignment[2]) },
  };
}
