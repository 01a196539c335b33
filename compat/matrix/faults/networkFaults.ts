import { caughtCount, clearRules, losePackets, resetConnections } from "../machines/firewall.ts";
import { until } from "../waiting.ts";
import { droppedOut, replaced, type Fault, type Faults, type Scene } from "./fault.ts";

/**
 * Builds a fault that disconnects the leader from its peers. Clients can still reach the old leader, and read
 * from it as soon as the new leader has committed a write.
 */
function againstLeader(cut: (scene: Scene) => void, heal = healLinks): Fault {
  return {
    async strike(scene) {
      const readers = await scene.load.register.waitingReaders(scene.leader.sid);
      cut(scene);
      const held = scene.hold();
      const proof = await replaced(scene);
      await Promise.all([readers.read(), held]);
      heal(scene);
      return proof;
    },
  };
}

function againstFollower(cut: (scene: Scene) => void): Fault {
  return {
    async strike(scene) {
      cut(scene);
      const [proof] = await Promise.all([droppedOut(scene, scene.follower), scene.hold()]);
      healLinks(scene);
      return proof;
    },
  };
}

function healLinks({ cluster }: Scene): void {
  cluster.machines.heal();
}

/** Network faults between members. Clients can reach every member at all times. */
export const networkFaults: Faults = {
  cutOffLeader: againstLeader(({ cluster, leader }) => cluster.machines.isolate([leader.sid])),
  cutOffFollower: againstFollower(({ cluster, follower }) => cluster.machines.isolate([follower.sid])),
  abandonedLeader: {
    needs: ["nft"],
    // The old leader must not step down before the other members finish their election, even on a slow
    // machine.
    keys: { syncLimit: "20" },
    ...againstLeader(
      ({ cluster, leader }) => cluster.others(leader).forEach((member) => resetConnections(member, leader)),
      ({ cluster }) => cluster.members.forEach(clearRules),
    ),
  },
  unheardLeader: againstLeader(({ cluster, leader }) =>
    cluster.members.forEach(({ sid }) => cluster.machines.cut(leader.sid, sid)),
  ),
  deafLeader: againstLeader(({ cluster, leader }) =>
    cluster.members.forEach(({ sid }) => cluster.machines.cut(sid, leader.sid)),
  ),
  bridge: againstFollower(({ cluster, leader, follower }) => {
    cluster.machines.cut(leader.sid, follower.sid);
    cluster.machines.cut(follower.sid, leader.sid);
  }),
  packetLoss: {
    needs: ["nft"],
    async strike({ cluster: { members }, hold }) {
      for (const member of members) losePackets(member, 15);
      await hold();
      await until("each member loses packets", () => members.every((member) => caughtCount(member) > 0));
      const count = members.reduce((sum, member) => sum + caughtCount(member), 0);
      members.forEach(clearRules);
      return `${count} packets lost`;
    },
  },
  delay: {
    isRelayed: true,
    async strike({ cluster: { relay }, load, random, hold }) {
      relay.delayMs = () => 20 + random() * 130;
      await Promise.all([load.register.nextWrite(), hold()]);
      relay.delayMs = () => 0;
      if (relay.delayedCount === 0) throw new Error("the members do not talk through the relay");
      return `${relay.delayedCount} messages delayed`;
    },
  },
};
