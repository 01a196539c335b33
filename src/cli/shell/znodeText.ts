import type { Stat, ACL } from "../../../protocol/records/client.ts";
import { permBit } from "../../core/auth/aclText.ts";
import type { CliOutput } from "./cliOutput.ts";

const hexOf = (value: bigint): string => `0x${BigInt.asUintN(64, value).toString(16)}`;

/** Formats a stat as zkCli does, without a trailing newline. */
export function statText(stat: Stat): string {
  return [
    `cZxid = ${hexOf(stat.czxid)}`,
    `ctime = ${javaDate(stat.ctime)}`,
    `mZxid = ${hexOf(stat.mzxid)}`,
    `mtime = ${javaDate(stat.mtime)}`,
    `pZxid = ${hexOf(stat.pzxid)}`,
    `cversion = ${stat.cversion}`,
    `dataVersion = ${stat.version}`,
    `aclVersion = ${stat.aversion}`,
    `ephemeralOwner = ${hexOf(stat.ephemeralOwner)}`,
    `dataLength = ${stat.dataLength}`,
    `numChildren = ${stat.numChildren}`,
  ].join("\n");
}

/** Each locale provides abbreviations, such as CET, only for the time zones of its region. */
const locales = ["en-US", "en-GB", "en-AU", "en-IN", "ja-JP", "en-ZA"];

/** Formats a timestamp in ms like `java.util.Date.toString`: `Wed Dec 23 22:27:07 UTC 2026`. */
function javaDate(ms: bigint): string {
  const date = new Date(Number(ms));
  const [weekday, month, day, year, time] = date.toString().split(" ");
  return `${weekday} ${month} ${day} ${time} ${zoneOf(date)} ${year}`;
}

function zoneOf(date: Date): string {
  // Skip Intl for UTC, which most servers use, because loading Intl takes longer than the rest of a command.
  if (process.env["TZ"] === "UTC" || date.toString().includes("(Coordinated Universal Time)")) return "UTC";
  const names = locales.map(
    (locale) =>
      new Intl.DateTimeFormat(locale, { timeZoneName: "short" })
        .formatToParts(date)
        .find(({ type }) => type === "timeZoneName")?.value ?? "",
  );
  const named = names.find((name) => /^[A-Z]{3,5}$/.test(name));
  return named ?? date.toString().replace(/^.*(GMT[+-]\d\d)(\d\d).*$/, "$1:$2");
}

/** Parses `scheme:id:perms,…`. Like `AclParser`, warns about invalid entries and skips them. */
export function parseAcl(text: string, output: CliOutput): ACL[] {
  // Ignore trailing commas, as Java's `split` does.
  const entries = text.replace(/(?<=^,|[^,]),+$/, "").split(",");
  return (/^,+$/.test(text) ? [] : entries).flatMap((entry) => {
    const first = entry.indexOf(":");
    const last = entry.lastIndexOf(":");
    if (first === last) {
      output.warn(`${entry} does not have the form scheme:id:perm`);
      return [];
    }
    const id = { scheme: entry.slice(0, first), id: entry.slice(first + 1, last) };
    return [{ id, perms: parsePerms(entry.slice(last + 1), output) }];
  });
}

function parsePerms(text: string, output: CliOutput): number {
  let perms = 0;
  for (const letter of text) {
    perms |= permBit(letter);
    if (permBit(letter) === 0) output.warn(`Unknown perm type: ${letter}`);
  }
  return perms;
}

const rowBytes = 16;
const rule = "+--------+-------------------------------------------------+----------------+";

/** Formats bytes like Netty's `ByteBufUtil.prettyHexDump`, which zkCli uses for `get -x`. */
export function hexDump(data: Uint8Array): string {
  if (data.length === 0) return "";
  const rows = [
    "         +-------------------------------------------------+",
    "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |",
    rule,
  ];
  for (let start = 0; start < data.length; start += rowBytes) {
    const bytes = [...data.subarray(start, start + rowBytes)];
    const hex = bytes.map((byte) => ` ${byte.toString(16).padStart(2, "0")}`).join("");
    const text = bytes
      .map((byte) => (byte <= 0x1f || byte >= 0x7f ? "." : String.fromCharCode(byte)))
      .join("");
    const place = start.toString(16).padStart(8, "0");
    rows.push(`|${place}|${hex.padEnd(rowBytes * 3)} |${text.padEnd(rowBytes)}|`);
  }
  return [...rows, rule].join("\n");
}
