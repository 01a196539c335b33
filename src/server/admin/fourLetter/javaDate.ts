const weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/**
 * English locales that together cover most time zone abbreviations. Each locale defines only the
 * abbreviations used in its own region.
 */
const localesWithZoneNames = [
  "en-US",
  "en-GB",
  "en-CA",
  "en-AU",
  "en-NZ",
  "en-IN",
  "en-ZA",
  "en-HK",
  "en-SG",
];

/**
 * Java's time zone abbreviations (standard, daylight saving) for common zones that the English locales do not
 * abbreviate.
 */
const javaAbbreviationsByZone: ReadonlyMap<string, readonly [standard: string, daylight: string]> = new Map([
  ["Asia/Tokyo", ["JST", "JDT"]],
  ["Asia/Seoul", ["KST", "KDT"]],
  ["Asia/Shanghai", ["CST", "CDT"]],
  ["Asia/Taipei", ["CST", "CDT"]],
  ["Asia/Hong_Kong", ["HKT", "HKST"]],
  ["Asia/Singapore", ["SGT", "SGT"]],
  ["Asia/Jerusalem", ["IST", "IDT"]],
  ["Europe/Moscow", ["MSK", "MSD"]],
  ["America/Sao_Paulo", ["BRT", "BRST"]],
  ["America/Argentina/Buenos_Aires", ["ART", "ARST"]],
  ["America/Bogota", ["COT", "COST"]],
  ["Asia/Bangkok", ["ICT", "ICST"]],
  ["Asia/Dhaka", ["BDT", "BDST"]],
  ["Asia/Jakarta", ["WIB", "WIB"]],
  ["Asia/Karachi", ["PKT", "PKST"]],
  ["Asia/Katmandu", ["NPT", "NPT"]],
  ["Asia/Manila", ["PST", "PDT"]],
  ["Asia/Riyadh", ["AST", "ADT"]],
  ["Asia/Tehran", ["IRST", "IRDT"]],
  ["Europe/Istanbul", ["TRT", "TRST"]],
]);

/**
 * Formats a time in the local time zone like Java's Date.toString, for example `Sun Nov 22 23:02:15 UTC
 * 2026`. `timeMs` is relative to the Unix epoch. A zone with no English abbreviation is shown as an offset,
 * such as `GMT+05:45`.
 */
export function formatJavaDate(timeMs: number): string {
  const date = new Date(timeMs);
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()].map(padTwoDigits).join(":");
  const day = `${weekdays[date.getDay()]} ${months[date.getMonth()]} ${padTwoDigits(date.getDate())}`;
  return `${day} ${time} ${getZoneName(date)} ${date.getFullYear()}`;
}

function getZoneName(date: Date): string {
  // Skip Intl for UTC, which most servers use, because loading Intl takes longer than a shell command.
  if (process.env["TZ"] === "UTC" || date.toString().includes("(Coordinated Universal Time)")) return "UTC";
  const zone = new Intl.DateTimeFormat("en-US").resolvedOptions().timeZone;
  const isDaylightTime = date.getTimezoneOffset() < getStandardOffsetMinutes(date.getFullYear());
  const javaAbbreviations = javaAbbreviationsByZone.get(zone);
  if (javaAbbreviations !== undefined) return javaAbbreviations[isDaylightTime ? 1 : 0];
  for (const locale of localesWithZoneNames) {
    const parts = new Intl.DateTimeFormat(locale, { timeZoneName: "short" }).formatToParts(date);
    const name = parts.find(({ type }) => type === "timeZoneName")?.value;
    if (name !== undefined && !/[+\-\d]/.test(name)) return name;
  }
  return formatOffset(-date.getTimezoneOffset());
}

/** Returns the standard time offset in minutes west of UTC: the larger of the January and July offsets. */
function getStandardOffsetMinutes(year: number): number {
  return Math.max(new Date(year, 0, 1).getTimezoneOffset(), new Date(year, 6, 1).getTimezoneOffset());
}

function formatOffset(minutesEast: number): string {
  const absoluteMinutes = Math.abs(minutesEast);
  const sign = minutesEast < 0 ? "-" : "+";
  return `GMT${sign}${padTwoDigits(Math.floor(absoluteMinutes / 60))}:${padTwoDigits(absoluteMinutes % 60)}`;
}

function padTwoDigits(value: number): string {
  return String(value).padStart(2, "0");
}
