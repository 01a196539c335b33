import { clearRules, countMatchedPackets, dropPackets, resetConnections } from "../machines/firewall.ts";
import { waitUntil } from "../timeouts.ts";
import {
  waitForMemberToStopServing,
  waitForFailover,
  type Fault,
  type FaultContext,
  type Faults,
} from "./fault.ts";

/**
 * Builds a fault that disconnects the leader from its peers. Clients can still reach the old leader, and read
 * from it as soon as the new leader has committed a write.
 */
function createLeaderPartition(applyPartition: (context: FaultContext) => void, heal = healLinks): Fault {
  return {
    async inject(context) {
      const readers = await context.load.openPinnedReaders?.(context.leader.sid);
      applyPartition(context);
      const durationElapsed = context.waitFaultDuration();
      const evidence = await waitForFailover(context);
      await Promise.all([readers?.read(), durationElapsed]);
      heal(context);
      return evidence;
    },
  };
}

function createFollowerPartition(applyPartition: (context: FaultContext) => void): Fault {
  return {
    async inject(context) {
      applyPartition(context);
      const [evidence] = await Promise.all([
        waitForMemberToStopServing(context, context.follower),
        context.waitFaultDuration(),
      ]);
      healLinks(context);
      return evidence;
    },
  };
}

function healLinks({ cluster }: FaultContext): void {
  cluster.hosts.heal();
}

const abandonedLeader: Fault = {
  requiredCommands: ["nft"],
  // The old leader must not step down before the other members finish their election, even on a slow
  // machine.
  settings: { syncLimit: "20" },
  ...createLeaderPartition(
    ({ cluster, leader }) =>
      cluster.getMembersExcept(leader).forEach((member) => resetConnections(member, leader)),
    ({ cluster }) => cluster.members.forEach(clearRules),
  ),
};

/** Network faults between members. Clients can reach every member at all times. */
export const networkFaults: Faults = {
  cutOffLeader: createLeaderPartition(({ cluster, leader }) => cluster.hosts.isolate([leader.sid])),
  cutOffFollower: createFollowerPartition(({ cluster, follower }) => cluster.hosts.isolate([follower.sid])),
  abandonedLeader,
  abandonedLeaderPlainReads: {
    ...abandonedLeader,
    settings: { ...abandonedLeader.settings, "zabra.linearizableReads": "true" },
    shouldReadWithoutSync: true,
  },
  unheardLeader: createLeaderPartition(({ cluster, leader }) =>
    cluster.members.forEach(({ sid }) => cluster.hosts.blockLink(leader.sid, sid)),
  ),
  deafLeader: createLeaderPartition(({ cluster, leader }) =>
    cluster.members.forEach(({ sid }) => cluster.hosts.blockLink(sid, leader.sid)),
  ),
  bridge: createFollowerPartition(({ cluster, leader, follower }) => {
    cluster.hosts.blockLink(leader.sid, follower.sid);
    cluster.hosts.blockLink(follower.sid, leader.sid);
  }),
  packetLoss: {
    requiredCommands: ["nft"],
    async inject({ cluster: { members }, waitFaultDuration }) {
      for (const member of members) dropPackets(member, 15);
      await waitFaultDuration();
      await waitUntil("each member loses packets", () =>
        members.every((member) => countMatchedPackets(member) > 0),
      );
      const droppedPacketCount = members.reduce((sum, member) => sum + countMatchedPackets(member), 0);
      members.forEach(clearRules);
      return `${droppedPacketCount} packets lost`;
    },
  },
  delay: {
    isRelayed: true,
    async inject({ cluster: { relay }, load, random, waitFaultDuration }) {
      relay.getDelayMs = () => 20 + random() * 130;
      await Promise.all([load.waitForNextWrite(), waitFaultDuration()]);
      relay.getDelayMs = () => 0;
      if (relay.delayedCount === 0) throw new Error("no traffic between members passed through the relay");
      return `${relay.delayedCount} messages delayed`;
    },
  },
};
