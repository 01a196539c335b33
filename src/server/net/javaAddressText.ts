import { isIPv6 } from "node:net";

/**
 * Formats an address as ZooKeeper does: IPv4 addresses are shown unmapped even on a dual-stack socket, and
 * IPv6 addresses use Java's full eight groups.
 */
export function plainAddress(address: string | undefined): string | null {
  if (address === undefined) return null;
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address);
  if (mapped !== null) return mapped[1];
  return isIPv6(address) ? eightGroups(address) : address;
}

function eightGroups(address: string): string {
  const [plain, zone] = address.split("%");
  const [left, right] = plain.split("::");
  const groups = (part: string | undefined): string[] =>
    part === undefined || part === "" ? [] : part.split(":");
  const head = groups(left);
  const tail = groups(right);
  const zeros = right === undefined ? [] : Array.from({ length: 8 - head.length - tail.length }, () => "0");
  const text = [...head, ...zeros, ...tail].map((group) => parseInt(group, 16).toString(16)).join(":");
  return zone === undefined ? text : `${text}%${zone}`;
}
