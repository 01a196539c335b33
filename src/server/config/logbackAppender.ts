import type { RollingFileConfig } from "../log/logFile.ts";
import type { XmlElement } from "./xmlSyntax.ts";

/** Logback's defaults. */
const fileBytesDefault = 10 * 1024 * 1024;
const olderFilesDefault = 7;
/** Capped because each rotation renames every older file. */
const olderFilesMax = 1000;

/** Elements that are supported or safe to ignore, with a pattern for the accepted values or classes. */
const supported = new Map<string, RegExp>([
  ["encoder", /^$|(PatternLayout|LayoutWrapping)Encoder$/],
  ["layout", /^$|PatternLayout$/],
  ["rollingpolicy", /FixedWindowRollingPolicy$/],
  ["triggeringpolicy", /SizeBasedTriggeringPolicy$/],
  ["filter", /ThresholdFilter$/],
  ["charset", /^utf-?8$/i],
  ["append", /^true$/i],
  ["prudent", /^false$/i],
  ["minindex", /^1$/],
  ["maxindex", /^\+?0*([1-9]\d{0,2}|1000)$/],
  ["maxfilesize", /^0*[1-9]\d*\s*([KMG]?B?|[KMG]Bs)$/i],
  // Time-based rotation and compression use other file name patterns, which are not supported.
  ["filenamepattern", /^[^%]*%i[^%]*(?<!\.gz|\.zip|\.xz)$/],
  ...["file", "pattern", "level", "immediateflush", "buffersize"].map((name) => [name, /^/] as const),
]);

/**
 * Parses a file appender from logback.xml. Returns an error message if the appender does not specify a usable
 * file.
 *
 * @param resolve Expands the variables in a value.
 * @param warn Called with a warning that lists the ignored settings.
 */
export function readFileAppender(
  appender: XmlElement,
  resolve: (text: string) => string,
  warn: (text: string) => void,
): RollingFileConfig | string {
  const values = new Map<string, string>();
  const ignored: string[] = [];
  let hasOtherLayout = false;
  for (const { name, attributes, text } of descendants(appender)) {
    const value = resolve(attributes.get("class") ?? text.trim());
    if (supported.get(name)?.test(value) === true) values.set(name, value);
    else {
      // The value of an unknown element may be a secret.
      const isShown = supported.has(name) || attributes.has("class") || name === "maxhistory";
      ignored.push(isShown ? `<${name}> ${value}` : `<${name}>`);
      hasOtherLayout ||= name === "encoder" || name === "layout";
    }
  }
  const title = `appender ${appender.attributes.get("name")}`;
  const path = values.get("file");
  if (path === undefined || path === "") return `its ${title} has no File`;
  const olderPattern = values.get("filenamepattern") ?? null;
  const unset = /\$\{([^${}]*)\}/.exec(`${path}${olderPattern}`)?.[1];
  if (unset !== undefined) return `its ${title} needs a value for ${unset}`;
  const rotates = appender.attributes.get("class")?.endsWith("RollingFileAppender") === true;
  const file = {
    path,
    pattern: hasOtherLayout ? null : (values.get("pattern") ?? null),
    fileBytesMax: rotates ? bytesOf(values.get("maxfilesize")) : Infinity,
    olderFilesMax: Math.min(Number(values.get("maxindex") ?? olderFilesDefault), olderFilesMax),
    olderPattern,
  };
  if (ignored.length > 0) {
    const rotation = rotates
      ? `rotates at ${file.fileBytesMax} bytes, and ${file.olderFilesMax} older files are kept`
      : "does not rotate";
    const lines = file.pattern === null ? "has Zabra's own format, " : "";
    warn(`${title}: not supported and ignored: ${ignored.join(", ")}. The file ${lines}${rotation}`);
  }
  return file;
}

function descendants({ children }: XmlElement): XmlElement[] {
  return children.flatMap((child) => [child, ...descendants(child)]);
}

/** Parses a size such as `10MB`. */
function bytesOf(text = ""): number {
  const [, number, unit] = /^(\d+)\s*([KMG]?)/i.exec(text) ?? [];
  if (number === undefined) return fileBytesDefault;
  return Number(number) * 1024 ** ["", "K", "M", "G"].indexOf(unit.toUpperCase());
}
