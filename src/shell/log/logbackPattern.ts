import { fieldText, logbackTime, parseLogRecord, type LogRecord } from "./logFormat.ts";

/** The pattern in the logback.xml that Apache ships. */
export const apachePattern = "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n";

type Part = (record: LogRecord) => string;

/** A word: `%`, least and greatest width, name, and an option in braces. */
const WORD = /%(?:%|(-?\d+)?(?:\.(-?\d+))?([A-Za-z]+)(?:\{([^}]*)\})?)/g;

/** Parts of a date in Java's SimpleDateFormat, as places in `2026-01-31 13:05:09,007`. */
const DATE_PARTS: Readonly<Record<string, readonly [number, number]>> = {
  yyyy: [0, 4],
  MM: [5, 7],
  dd: [8, 10],
  HH: [11, 13],
  mm: [14, 16],
  ss: [17, 19],
  SSS: [20, 23],
};

/** Levels of logback. It has none above error. */
const levelName = (level: string): string => (level === "fatal" ? "ERROR" : level.toUpperCase());

/**
 * Returns the function that turns JSON lines into lines of a pattern, as logback does, or null if the pattern
 * has a word that is not known here. There are no threads and classes here, so that `%t` is always main, `%C`
 * Zabra and `%L` 1. Fields without a word in the pattern follow the message as name=value.
 */
export function patternLayout(pattern: string): ((line: string) => string) | null {
  const parts: Part[] = [];
  let end = 0;
  for (const found of pattern.matchAll(WORD)) {
    const [word, least, most, name, option] = found;
    const text = pattern.slice(end, found.index);
    end = found.index + word.length;
    const part = word === "%%" ? (): string => "%" : partOf(name, option);
    if (part === null || text.includes("%")) return null;
    const literal = unescaped(text);
    parts.push(() => literal, padded(part, Number(least ?? 0), Number(most ?? 0)));
  }
  const rest = unescaped(pattern.slice(end));
  if (rest.includes("%")) return null;
  return (line) => {
    const record = parseLogRecord(line);
    if (record === null) return line;
    return `${parts.map((part) => part(record)).join("")}${rest}${record.stack.slice(1)}${record.stack && "\n"}`;
  };
}

/** Parentheses group words in logback, so a pattern escapes the literal ones. */
function unescaped(text: string): string {
  return text.replace(/\\([()])/g, "$1");
}

function partOf(name: string, option: string | undefined): Part | null {
  switch (name) {
    case "d":
    case "date":
      return datePart(option ?? "ISO8601");
    case "p":
    case "le":
    case "level":
      return ({ level }) => levelName(level);
    case "m":
    case "msg":
    case "message":
      return messageOf;
    case "X":
    case "mdc":
      return ({ fields }) => (option === "myid" ? String(fields["sid"] ?? "") : "");
    case "c":
    case "lo":
    case "logger":
    case "C":
    case "class":
      return ({ fields }) => loggerName(fields["logger"]);
    case "t":
    case "thread":
    case "M":
    case "method":
      return () => "main";
    case "L":
    case "line":
      return () => "1";
    case "n":
      return () => "\n";
    // The stack follows the line in any case.
    case "ex":
    case "exception":
    case "throwable":
      return () => "";
    default:
      return null;
  }
}

/** Returns the name of a logger as logback shortens it, such as `o.a.z.a.Slf4jAuditLogger`. */
function loggerName(logger: unknown): string {
  if (typeof logger !== "string") return "Zabra";
  return `o.a.z.${logger.replace(/(\w)\w*\./g, "$1.")}`;
}

/** These fields have words of their own. */
const ownWords = new Set(["sid", "role", "logger"]);

function messageOf({ message, fields }: LogRecord): string {
  const pairs = Object.entries(fields).filter(([name]) => !ownWords.has(name));
  return `${message}${pairs.map(([name, value]) => ` ${name}=${fieldText(value)}`).join("")}`;
}

function datePart(option: string): Part | null {
  const format = dateFormat(option.replace(/^["'](.*)["']$/, "$1"));
  return format === null ? null : ({ time }) => format(new Date(time));
}

/** Returns what writes a time in a form of SimpleDateFormat, or null if the form has an unknown part. */
export function dateFormat(format: string): ((time: Date) => string) | null {
  if (format === "ISO8601" || format === "") return logbackTime;
  const tokens = format.match(/'[^']*'|([A-Za-z])\1*|[^A-Za-z']+/g) ?? [];
  if (tokens.some((token) => /^[A-Za-z]/.test(token) && DATE_PARTS[token] === undefined)) return null;
  return (time) => {
    const text = logbackTime(time);
    return tokens
      .map((token) => {
        const place = DATE_PARTS[token];
        return place === undefined ? token.replaceAll("'", "") : text.slice(...place);
      })
      .join("");
  };
}

/**
 * Widths as in logback: a negative least width fills on the right, a negative greatest one cuts at the end.
 */
function padded(part: Part, least: number, most: number): Part {
  if (least === 0 && most === 0) return part;
  return (record) => {
    let text = part(record);
    if (most > 0) text = text.slice(-most);
    if (most < 0) text = text.slice(0, -most);
    return least < 0 ? text.padEnd(-least) : text.padStart(least);
  };
}
