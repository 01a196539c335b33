import { formatFieldValue, formatLogbackTime, parseLogRecord, type LogRecord } from "./lineFormat.ts";

/** The pattern in the logback.xml that ships with ZooKeeper. */
export const apacheLogPattern = "%d{ISO8601} [myid:%X{myid}] - %-5p [%t:%C{1}@%L] - %m%n";

type Converter = (record: LogRecord) => string;

/**
 * Matches a conversion specifier: `%`, minimum and maximum width, conversion word, and an option in braces.
 */
const CONVERSION_SPECIFIER = /%(?:%|(-?\d+)?(?:\.(-?\d+))?([A-Za-z]+)(?:\{([^}]*)\})?)/g;

/** Maps the fields of Java's SimpleDateFormat to character ranges in `2026-01-31 13:05:09,007`. */
const DATE_FIELD_RANGES: Readonly<Record<string, readonly [number, number]>> = {
  yyyy: [0, 4],
  MM: [5, 7],
  dd: [8, 10],
  HH: [11, 13],
  mm: [14, 16],
  ss: [17, 19],
  SSS: [20, 23],
};

/** Returns the logback level name. Logback has no level above ERROR. */
const toLevelName = (level: string): string => (level === "fatal" ? "ERROR" : level.toUpperCase());

/**
 * Returns a function that formats JSON lines according to a logback pattern, or null if the pattern contains
 * an unsupported conversion word. Zabra has no thread or class information, so `%t` is always `main`, `%L` is
 * 1, and `%C` is `Zabra` except in audit lines. Extra fields are appended to the message as name=value.
 */
export function createPatternLayout(pattern: string): ((line: string) => string) | null {
  const converters: Converter[] = [];
  let offset = 0;
  for (const match of pattern.matchAll(CONVERSION_SPECIFIER)) {
    const [specifier, minWidth, maxWidth, name, option] = match;
    const text = pattern.slice(offset, match.index);
    offset = match.index + specifier.length;
    const converter = specifier === "%%" ? (): string => "%" : createConverter(name, option);
    if (converter === null || text.includes("%")) return null;
    const literal = unescapeParentheses(text);
    converters.push(() => literal, applyWidths(converter, Number(minWidth ?? 0), Number(maxWidth ?? 0)));
  }
  const trailingText = unescapeParentheses(pattern.slice(offset));
  if (trailingText.includes("%")) return null;
  return (line) => {
    const record = parseLogRecord(line);
    if (record === null) return line;
    return `${converters.map((converter) => converter(record)).join("")}${trailingText}${record.stack.slice(1)}${record.stack && "\n"}`;
  };
}

/** Unescapes literal parentheses, which logback patterns must escape because they are used for grouping. */
function unescapeParentheses(text: string): string {
  return text.replace(/\\([()])/g, "$1");
}

function createConverter(name: string, option: string | undefined): Converter | null {
  switch (name) {
    case "d":
    case "date":
      return createDateConverter(option ?? "ISO8601");
    case "p":
    case "le":
    case "level":
      return ({ level }) => toLevelName(level);
    case "m":
    case "msg":
    case "message":
      return formatMessage;
    case "X":
    case "mdc":
      return ({ fields }) => (option === "myid" ? String(fields["sid"] ?? "") : "");
    case "c":
    case "lo":
    case "logger":
    case "C":
    case "class":
      return ({ fields }) => abbreviateLoggerName(fields["logger"]);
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
    // These expand to nothing because the stack trace is always appended after the line.
    case "ex":
    case "exception":
    case "throwable":
      return () => "";
    default:
      return null;
  }
}

/** Abbreviates a logger name as logback does, for example `o.a.z.a.Slf4jAuditLogger`. */
function abbreviateLoggerName(logger: unknown): string {
  if (typeof logger !== "string") return "Zabra";
  return `o.a.z.${logger.replace(/(\w)\w*\./g, "$1.")}`;
}

/**
 * Fields that are not appended to the message, because they appear elsewhere in the line or are redundant.
 */
const omittedFields = new Set(["sid", "role", "logger"]);

function formatMessage({ message, fields }: LogRecord): string {
  const extraFields = Object.entries(fields).filter(([name]) => !omittedFields.has(name));
  return `${message}${extraFields.map(([name, value]) => ` ${name}=${formatFieldValue(value)}`).join("")}`;
}

function createDateConverter(option: string): Converter | null {
  const format = createDateFormatter(option.replace(/^["'](.*)["']$/, "$1"));
  return format === null ? null : ({ time }) => format(new Date(time));
}

/**
 * Returns a formatter for a SimpleDateFormat pattern, or null if the pattern contains an unsupported field.
 */
export function createDateFormatter(format: string): ((time: Date) => string) | null {
  if (format === "ISO8601" || format === "") return formatLogbackTime;
  const tokens = format.match(/'[^']*'|([A-Za-z])\1*|[^A-Za-z']+/g) ?? [];
  if (tokens.some((token) => /^[A-Za-z]/.test(token) && DATE_FIELD_RANGES[token] === undefined)) return null;
  return (time) => {
    const text = formatLogbackTime(time);
    return tokens
      .map((token) => {
        const range = DATE_FIELD_RANGES[token];
        return range === undefined ? token.replaceAll("'", "") : text.slice(...range);
      })
      .join("");
  };
}

/**
 * Applies widths as logback does: a negative minimum pads on the right, and a negative maximum truncates from
 * the end.
 */
function applyWidths(converter: Converter, minWidth: number, maxWidth: number): Converter {
  if (minWidth === 0 && maxWidth === 0) return converter;
  return (record) => {
    let text = converter(record);
    if (maxWidth > 0) text = text.slice(-maxWidth);
    if (maxWidth < 0) text = text.slice(0, -maxWidth);
    return minWidth < 0 ? text.padEnd(-minWidth) : text.padStart(minWidth);
  };
}
