import { execFileSync } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildDnsResponse } from "../../../harness/dns.ts";
import type { Machine } from "./machine.ts";
import { relayHost } from "./peerRelay.ts";

/** The fourth byte of a response with the code SERVFAIL. */
const serverFailureFlags = 0x82;

export function getMemberName(sid: number): string {
  return `zoo${sid}.matrix.test`;
}

/** The DNS server of one row. */
export class NameServer {
  /** Returns how a query fails, or undefined if it succeeds. */
  getFailure: (query: Buffer) => "error" | "timeout" | undefined = () => undefined;
  failedCount = 0;

  /** Serves the members' names, and replaces /etc/resolv.conf in the row's mount namespace. */
  async start(members: readonly Machine[], dir: string): Promise<void> {
    const records = new Map<string, string[]>();
    for (const { hostname, host } of members)
      records.set(hostname, [host]).set(`${host.split(".").reverse().join(".")}.in-addr.arpa`, [hostname]);
    const socket = createSocket("udp4", (query, { port, address }) => {
      const failure = this.getFailure(query);
      if (failure !== undefined) this.failedCount++;
      const response = buildDnsResponse(query, () => (failure === undefined ? records : new Map()));
      if (failure === "error") response[3] = serverFailureFlags;
      if (failure !== "timeout") socket.send(response, port, address);
    });
    await once(socket.bind(53, relayHost), "listening");
    writeFileSync(join(dir, "resolv.conf"), `nameserver ${relayHost}\n`);
    execFileSync("mount", ["--bind", join(dir, "resolv.conf"), "/etc/resolv.conf"]);
  }
}
