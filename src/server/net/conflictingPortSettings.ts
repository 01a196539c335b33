import { hasHostOverlap } from "../../core/zab/quorum/quorumServer.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import { getPortClaims, type PortClaim } from "../config/configuredPorts.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import { resolveListenAddresses } from "./addresses.ts";

/**
 * Throws ZabraError if two settings specify the same address and port. A conflict on the admin port is
 * returned as a warning instead, because the AdminServer is optional. Host names are resolved only when the
 * port numbers match.
 */
export async function checkPortConflicts(config: ServerConfig): Promise<readonly Notice[]> {
  const warnings: Notice[] = [];
  for (const { first, second } of await findConflicts(config)) {
    const reason = `${first.setting} and ${second.setting} use the same port`;
    if (second.kind === "admin") {
      const hint = "the AdminServer is disabled: set admin.serverPort to a different port";
      warnings.push(new Notice("warn", reason, hint));
      continue;
    }
    throw new ZabraError(reason, `use a different port for each setting${getConflictHint(first, second)}`);
  }
  return warnings;
}

/** Whether another setting claims the AdminServer's port, in which case the AdminServer must not start. */
export async function isAdminPortClaimed(config: ServerConfig): Promise<boolean> {
  return (await findConflicts(config)).some(({ second }) => second.kind === "admin");
}

interface PortConflict {
  readonly first: PortClaim;
  readonly second: PortClaim;
}

async function findConflicts(config: ServerConfig): Promise<readonly PortConflict[]> {
  const claims = getPortClaims(config);
  const conflicts: PortConflict[] = [];
  for (const [index, second] of claims.entries()) {
    for (const first of claims.slice(0, index)) {
      // A member's own peer addresses may overlap, because binding one of them is enough.
      if (first.port !== second.port || (first.kind === "peers" && second.kind === "peers")) continue;
      if (await hasCommonAddress(first, second)) conflicts.push({ first, second });
    }
  }
  return conflicts;
}

function getConflictHint(first: PortClaim, second: PortClaim): string {
  if (first.kind !== "plain" || second.kind !== "tls") return "";
  return (
    "; for TLS only, remove the first setting. To accept both TLS and plaintext clients on one port, " +
    "remove secureClientPort and set client.portUnification=true"
  );
}

/**
 * Checks whether two claims have overlapping addresses. An unresolvable name overlaps with nothing; the DNS
 * error is reported later by `listen`.
 */
async function hasCommonAddress(a: PortClaim, b: PortClaim): Promise<boolean> {
  const [addressesA, addressesB] = await Promise.all(
    [a, b].map(({ host }) => resolveListenAddresses(host).catch(() => [])),
  );
  return addressesA.some((address) =>
    addressesB.some((otherAddress) => hasHostOverlap(address, otherAddress)),
  );
}
