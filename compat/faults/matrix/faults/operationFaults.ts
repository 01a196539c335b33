import { dumpTree } from "../../../harness/dumpTree.ts";
import { reconfigureWithRetry, waitForSameConfig } from "../../../harness/reconfig.ts";
import { clearRules, countMatchedPackets, dropPackets } from "../machines/firewall.ts";
import type { Machine } from "../machines/machine.ts";
import { waitUntil } from "../timeouts.ts";
import { simulatePowerLoss } from "./diskFaults.ts";
import { waitForFailover, type FaultContext, type Faults } from "./fault.ts";

const secondsPerDay = 86_400;

/**
 * Shifts the leader's wall clock by `days`, and the other members' clocks by the same amount in the opposite
 * direction. Waits until a write's timestamp reflects the shift.
 */
async function skewClocks({ cluster, load }: FaultContext, days: number): Promise<void> {
  await waitUntil(`a write's timestamp is skewed by ${days} days`, async () => {
    const leader = await cluster.waitForLeader();
    for (const member of cluster.members)
      member.disk.set("clockOffsetSeconds", (member === leader ? days : -days) * secondsPerDay);
    await load.waitForNextWrite();
    const dump = await dumpTree(leader.port, "/register").catch(() => undefined);
    const skewSeconds = (Number(dump?.nodes.get("/register")?.stat.mtime) - Date.now()) / 1000;
    return Math.abs(skewSeconds / secondsPerDay - days) < 0.5;
  });
}

/** Sends a reconfiguration to a member and waits until the config lists the given voters and observer. */
export async function reconfigure(
  context: FaultContext,
  voters: readonly Machine[],
  observer?: Machine,
): Promise<void> {
  const { cluster, follower, load } = context;
  const serverLines = [...voters, ...(observer === undefined ? [] : [observer])].map((member) =>
    member.formatServerLine(member === observer ? "observer" : "participant"),
  );
  await reconfigureWithRetry(
    () => follower,
    { newMembers: serverLines.join(",") },
    () => undefined,
  );
  await load.waitForNextWrite();
  await waitUntil("all voters are serving", () => cluster.areAllServing(voters));
  await waitForSameConfig(voters, serverLines);
}

/** Restarts the members one at a time, and calls `whileStopped` for each. */
export async function restartInTurn(
  { cluster, load }: FaultContext,
  targets: readonly Machine[],
  whileStopped?: (member: Machine) => void,
): Promise<void> {
  for (const member of targets) {
    await member.stop();
    whileStopped?.(member);
    await member.launch();
    await waitUntil(`all members are serving after the restart of server ${member.sid}`, () =>
      cluster.areAllServing(targets),
    );
    await load.waitForNextWrite();
  }
}

/**
 * Combines clock skew, network delay, packet loss and slow disks. Under these conditions, a follower loses
 * power with a torn write, the leader is paused, and the new leader is killed as soon as the old leader
 * resumes.
 */
async function injectCombinedFaults(context: FaultContext): Promise<string> {
  const { cluster, random, waitFaultDuration } = context;
  const { members, relay } = cluster;
  for (const { disk } of members) disk.writeBack();
  await skewClocks(context, 1);
  relay.getDelayMs = () => 5 + random() * 25;
  for (const member of members) dropPackets(member, 3);
  for (const { disk } of members) disk.set("syncDelayMs", 20);
  await waitFaultDuration();
  const leader = await cluster.waitForLeader();
  const [follower] = cluster.getMembersExcept(leader);
  const lostBytes = await simulatePowerLoss([follower], random);
  leader.signal("SIGSTOP");
  await follower.launch();
  await waitForFailover({ ...context, leader });
  const newLeader = await cluster.waitForLeader(cluster.getMembersExcept(leader));
  leader.signal("SIGCONT");
  await newLeader.kill();
  await waitForFailover({ ...context, leader: newLeader });
  await newLeader.launch();
  const lostPackets = members.reduce((sum, member) => sum + countMatchedPackets(member), 0);
  const faultEffectCounts = [lostBytes, lostPackets, relay.delayedCount, leader.disk.get("slowedCount")];
  if (faultEffectCounts.includes(0))
    throw new Error(`one of the faults had no effect: ${faultEffectCounts.join(", ")}`);
  relay.getDelayMs = () => 0;
  members.forEach(clearRules);
  for (const { disk } of members) disk.set("syncDelayMs", 0);
  return `two leaders replaced, ${lostBytes} bytes and ${lostPackets} packets lost`;
}

/** Clock skew, maintenance operations, and a combination of faults. */
export const operationFaults: Faults = {
  clocks: {
    async inject(context) {
      for (const days of [1, -1]) await Promise.all([skewClocks(context, days), context.waitFaultDuration()]);
      return "write timestamps jumped a day ahead, then a day behind";
    },
  },
  rollingRestart: {
    async inject(context) {
      const { members } = context.cluster;
      await restartInTurn(context, members);
      return `${members.length} members restarted`;
    },
  },
  reconfiguration: {
    settings: { reconfigEnabled: "true", standaloneEnabled: "false" },
    async inject(context) {
      const { cluster, leader } = context;
      await reconfigure(context, cluster.getMembersExcept(leader));
      const evidence = await waitForFailover(context);
      await reconfigure(context, cluster.getMembersExcept(leader), leader);
      await waitUntil(
        "the old leader becomes an observer",
        async () => (await leader.getMode()) === "observer",
      );
      await reconfigure(context, cluster.members);
      return `${evidence}; the old leader rejoined as an observer and then as a voter`;
    },
  },
  allAtOnce: { requiredCommands: ["nft"], isRelayed: true, canLosePower: true, inject: injectCombinedFaults },
};
