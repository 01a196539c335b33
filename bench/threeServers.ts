import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { EnsembleMember } from "../compat/faults/ensemble/members.ts";
import { getHostAddress, type SimulatedHosts } from "../compat/harness/networkNamespaces.ts";
import { findFreePort } from "../test/harness/freePorts.ts";

type Settings = Readonly<Record<string, string>>;

/**
 * Configures three servers with default settings plus `extraSettings`, and passes them to `action` without
 * launching them. Kills the servers and removes their data when `action` completes.
 * @param hosts Simulated hosts to run the servers on, or null to use localhost.
 */
export async function withThreeServers(
  implementation: string,
  extraSettings: Settings | ((sid: number) => Settings),
  action: (members: readonly EnsembleMember[]) => Promise<void>,
  hosts: SimulatedHosts | null = null,
): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zabra-bench-three-"));
  const members = [1, 2, 3].map((sid) => new EnsembleMember(dir, sid, implementation));
  const settings: Record<string, string> = {
    tickTime: "2000",
    initLimit: "10",
    syncLimit: "5",
    snapCount: "100000",
    preAllocSize: "65536",
  };
  const getHost = (sid: number): string => (hosts === null ? "127.0.0.1" : getHostAddress(sid));
  for (const { sid } of members)
    settings[`server.${sid}`] = `${getHost(sid)}:${await findFreePort()}:${await findFreePort()}`;
  for (const member of members) {
    const overrides = typeof extraSettings === "function" ? extraSettings(member.sid) : extraSettings;
    await member.prepare({ ...settings, ...overrides, clientPortAddress: getHost(member.sid) });
    if (hosts === null) continue;
    await hosts.forwardPort(member.port, member.sid);
    member.prefix = hosts.getCommandPrefix(member.sid);
  }
  try {
    await action(members);
  } finally {
    for (const member of members) await member.server?.kill();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Resolves with the leader once one has been elected and all other members are serving. */
export async function waitForLeader(members: readonly EnsembleMember[]): Promise<EnsembleMember> {
  for (;;) {
    const modes = await Promise.all(members.map((member) => member.getMode()));
    const leaderIndex = modes.indexOf("leader");
    if (leaderIndex >= 0 && modes.every((mode) => mode !== "none")) return members[leaderIndex];
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
