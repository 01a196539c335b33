import { execFileSync } from "node:child_process";
import type { Member } from "./member.ts";

/** The ports for the quorum and for elections lie in this range, and those for clients outside of it. */
const peerPorts = "2800-3899";
const table = "inet matrix";

function nft({ sid }: Member, commands: string): string {
  return execFileSync("ip", ["netns", "exec", `s${sid}`, "nft", commands], { encoding: "utf8" });
}

function addRules(member: Member, hook: "input" | "output", verdict: string): void {
  const chain = `add chain ${table} ${hook} { type filter hook ${hook} priority 0; }`;
  const rules = ["sport", "dport"].map(
    (end) => `add rule ${table} ${hook} tcp ${end} ${peerPorts} ${verdict}`,
  );
  nft(member, [`add table ${table}`, chain, ...rules].join("; "));
}

/** Loses a share of the packets that come to the member from its peers. */
export function losePackets(member: Member, percent: number): void {
  addRules(member, "input", `numgen random mod 100 < ${percent} counter drop`);
}

/** Resets each connection on which the member sends to a peer. The peer does not hear of it. */
export function resetConnections(member: Member, peer: Member): void {
  addRules(member, "output", `ip daddr ${peer.host} counter reject with tcp reset`);
}

/** How many packets the member's rules have caught. */
export function caughtCount(member: Member): number {
  const counters = nft(member, "list ruleset").matchAll(/counter packets (\d+)/g);
  return [...counters].reduce((sum, [, packets]) => sum + Number(packets), 0);
}

export function clearRules(member: Member): void {
  nft(member, `add table ${table}; delete table ${table}`);
}
