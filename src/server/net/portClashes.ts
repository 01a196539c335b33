import { doHostsOverlap } from "../../core/quorum/hostOverlap.ts";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import { portClaims, type PortClaim } from "../config/configuredPorts.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { addressesToListenOn } from "./hostAddresses.ts";

/**
 * Throws ZabraError if two settings specify the same address and port, because the second could not be bound.
 * Returns warnings instead for ports that the server can run without. Host names are resolved only when the
 * port numbers match.
 */
export async function checkPortClashes(config: ServerConfig): Promise<readonly Notice[]> {
  const warnings: Notice[] = [];
  for (const { earlier, later } of await clashes(config)) {
    const both = `${earlier.setting} and ${later.setting} ask for one port`;
    if (later.kind === "admin") {
      const advice = "the AdminServer stays off: give admin.serverPort a port of its own";
      warnings.push(new Notice("warn", both, advice));
      continue;
    }
    throw new ZabraError(both, `give each its own${remedy(earlier, later)}`);
  }
  return warnings;
}

/** Whether another setting claims the AdminServer's port, in which case the AdminServer must not start. */
export async function isAdminPortClaimed(config: ServerConfig): Promise<boolean> {
  return (await clashes(config)).some(({ later }) => later.kind === "admin");
}

interface Clash {
  readonly earlier: PortClaim;
  readonly later: PortClaim;
}

async function clashes(config: ServerConfig): Promise<readonly Clash[]> {
  const claims = portClaims(config);
  const found: Clash[] = [];
  for (const [index, later] of claims.entries()) {
    for (const earlier of claims.slice(0, index)) {
      // Several addresses of one member may overlap, because listening on one of them is enough.
      if (earlier.port !== later.port || (earlier.kind === "peers" && later.kind === "peers")) continue;
      if (await shareAddress(earlier, later)) found.push({ earlier, later });
    }
  }
  return found;
}

function remedy(earlier: PortClaim, later: PortClaim): string {
  if (earlier.kind !== "plain" || later.kind !== "tls") return "";
  return (
    "; for TLS alone remove the former, for clients with and without TLS on one port remove secureClientPort " +
    "and set client.portUnification=true"
  );
}

/**
 * Checks whether two claims have overlapping addresses. An unresolvable name has none; listening reports that
 * error later.
 */
async function shareAddress(one: PortClaim, other: PortClaim): Promise<boolean> {
  const [mine, theirs] = await Promise.all(
    [one, other].map(({ host }) => addressesToListenOn(host).catch(() => [])),
  );
  return mine.some((address) => theirs.some((each) => doHostsOverlap(address, each)));
}
