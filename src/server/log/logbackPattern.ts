import { fieldText, logbackTime, parseLogRecord, type LogRecord } from "./logFormat.ts";

/** The pattern in the logback.xml that ships with ZooKeeper. */
export const apachePattern = "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n";

type Part = (record: LogRecord) => string;

/**
 * Matches a conversion specifier: `%`, minimum and maximum width, conversion word, and an option in braces.
 */
const WORD = /%(?:%|(-?\d+)?(?:\.(-?\d+))?([A-Za-z]+)(?:\{([^}]*)\})?)/g;

/** Maps the fields of Java's SimpleDateFormat to character ranges in `2026-01-31 13:05:09,007`. */
const DATE_PARTS: Readonly<Record<string, readonly [number, number]>> = {
  yyyy: [0, 4],
  MM: [5, 7],
  dd: [8, 10],
  HH: [11, 13],
  mm: [14, 16],
  ss: [17, 19],
  SSS: [20, 23],
};

/** Returns the logback level name. Logback has no level above ERROR. */
const levelName = (level: string): string => (level === "fatal" ? "ERROR" : level.toUpperCase());

/**
 * Returns a function that formats JSON lines according to a logback pattern, or null if the pattern contains
 * an unsupported conversion word. Zabra has no thread or class information, so `%t` is always main, `%C` is
 * Zabra and `%L` is 1. Fields with no conversion word follow the message as name=value.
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

/** Parentheses are used for grouping in logback, so literal parentheses in a pattern are escaped. */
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
    // The stack trace is always appended after the line.
    case "ex":
    case "exception":
    case "throwable":
      return () => "";
    default:
      return null;
  }
}

/** Abbreviates a logger name as logback does, for example `o.a.z.a.Slf4jAuditLogger`. */
function loggerName(logger: unknown): string {
  if (typeof logger !== "string") return "Zabra";
  return `o.a.z.${logger.replace(/(\w)\w*\./g, "$1.")}`;
}

/** Fields that are not appended to the message, because conversion words cover them. */
const ownWords = new Set(["sid", "role", "logger"]);

function messageOf({ message, fields }: LogRecord): string {
  const pairs = Object.entries(fields).filter(([name]) => !ownWords.has(name));
  return `${message}${pairs.map(([name, value]) => ` ${name}=${fieldText(value)}`).join("")}`;
}

function datePart(option: string): Part | null {
  const format = dateFormat(option.replace(/^["'](.*)["']$/, "$1"));
  return format === null ? null : ({ time }) => format(new Date(time));
}

/**
 * Returns a formatter for a SimpleDateFormat pattern, or null if the pattern contains an unsupported field.
 */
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
 * Applies widths as logback does: a negative minimum pads on the right, and a negative maximum truncates from
 * the end.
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
