import { execFileSync } from "node:child_process";
import type { Machine } from "./machine.ts";

/** A port range that includes the quorum and election ports but not the client ports. */
const peerPortRange = "2800-3899";
const nftTable = "inet matrix";

function runNft({ sid }: Machine, commands: string): string {
  return execFileSync("ip", ["netns", "exec", `s${sid}`, "nft", commands], { encoding: "utf8" });
}

function addRules(member: Machine, hook: "input" | "output", verdict: string): void {
  const chain = `add chain ${nftTable} ${hook} { type filter hook ${hook} priority 0; }`;
  const rules = ["sport", "dport"].map(
    (portField) => `add rule ${nftTable} ${hook} tcp ${portField} ${peerPortRange} ${verdict}`,
  );
  runNft(member, [`add table ${nftTable}`, chain, ...rules].join("; "));
}

/** Drops a percentage of the packets that the member receives from its peers. */
export function dropPackets(member: Machine, percent: number): void {
  addRules(member, "input", `numgen random mod 100 < ${percent} counter drop`);
}

/**
 * Responds with a TCP reset to any quorum or election packet that `member` sends to `peer`. Only `member`
 * sees the reset.
 */
export function resetConnections(member: Machine, peer: Machine): void {
  addRules(member, "output", `ip daddr ${peer.host} counter reject with tcp reset`);
}

/** Returns the number of packets that matched the member's firewall rules. */
export function countMatchedPackets(member: Machine): number {
  const counters = runNft(member, "list ruleset").matchAll(/counter packets (\d+)/g);
  return [...counters].reduce((sum, [, packets]) => sum + Number(packets), 0);
}

export function clearRules(member: Machine): void {
  runNft(member, `add table ${nftTable}; delete table ${nftTable}`);
}
