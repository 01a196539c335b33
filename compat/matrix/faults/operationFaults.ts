import { change, requireOneConfig } from "../../ensemble/configs.ts";
import { dumpTree } from "../../folders/dumpTree.ts";
import { caughtCount, clearRules, losePackets } from "../machines/firewall.ts";
import type { Member } from "../machines/member.ts";
import { until } from "../waiting.ts";
import { cutPower } from "./diskFaults.ts";
import { replaced, type Faults, type Scene } from "./fault.ts";

const daySeconds = 86_400;

/**
 * Shifts the leader's wall clock by `days`, and the other members' clocks by the same amount in the opposite
 * direction. Waits until a write's timestamp reflects the shift.
 */
async function setClocks({ cluster, load }: Scene, days: number): Promise<void> {
  await until(`a write has a time that is off by ${days} days`, async () => {
    const leader = await cluster.leader();
    for (const member of cluster.members)
      member.disk.set("clockOffsetSeconds", (member === leader ? days : -days) * daySeconds);
    await load.register.nextWrite();
    const dump = await dumpTree(leader.port, "/register").catch(() => undefined);
    const offSeconds = (Number(dump?.nodes.get("/register")?.stat.mtime) - Date.now()) / 1000;
    return Math.abs(offSeconds / daySeconds - days) < 0.5;
  });
}

/** Sends a reconfiguration to a member and waits until the config lists the given voters and observer. */
async function reconfigure(scene: Scene, voters: readonly Member[], observer?: Member): Promise<void> {
  const { cluster, follower, load } = scene;
  const lines = [...voters, ...(observer === undefined ? [] : [observer])].map(
    (member) =>
      `server.${member.sid}=${cluster.lineOf(member, member === observer ? "observer" : "participant")}`,
  );
  await change(
    () => follower,
    { newMembers: lines.join(",") },
    () => undefined,
  );
  await load.register.nextWrite();
  await until("the voters serve", () => cluster.allServe(voters));
  await requireOneConfig(voters, lines);
}

/**
 * Combines clock skew, network delay, packet loss and slow disks. Under these conditions, a follower loses
 * power with a torn write, the leader is paused, and the new leader is killed as soon as the old leader
 * resumes.
 */
async function allAtOnce(scene: Scene): Promise<string> {
  const { cluster, random, hold } = scene;
  const { members, relay } = cluster;
  for (const { disk } of members) disk.writeBack();
  await setClocks(scene, 1);
  relay.delayMs = () => 5 + random() * 25;
  for (const member of members) losePackets(member, 3);
  for (const { disk } of members) disk.set("syncDelayMs", 20);
  await hold();
  const leader = await cluster.leader();
  const [follower] = cluster.others(leader);
  const lostCount = await cutPower([follower], random);
  leader.signal("SIGSTOP");
  await follower.launch();
  await replaced({ ...scene, leader });
  const successor = await cluster.leader(cluster.others(leader));
  leader.signal("SIGCONT");
  await successor.kill();
  await replaced({ ...scene, leader: successor });
  await successor.launch();
  const packetsCount = members.reduce((sum, member) => sum + caughtCount(member), 0);
  const counts = [lostCount, packetsCount, relay.delayedCount, leader.disk.get("slowedCount")];
  if (counts.includes(0)) throw new Error(`one of the faults has not struck: ${counts.join(", ")}`);
  relay.delayMs = () => 0;
  members.forEach(clearRules);
  for (const { disk } of members) disk.set("syncDelayMs", 0);
  return `two leaders replaced, ${lostCount} bytes and ${packetsCount} packets lost`;
}

/** Clock skew, maintenance operations, and a combination of faults. */
export const operationFaults: Faults = {
  clocks: {
    async strike(scene) {
      for (const days of [1, -1]) await Promise.all([setClocks(scene, days), scene.hold()]);
      return "writes have times of tomorrow, then of yesterday";
    },
  },
  rollingRestart: {
    async strike({ cluster, load }) {
      for (const member of cluster.members) {
        await member.stop();
        await member.launch();
        await until(`all serve after the restart of server ${member.sid}`, () => cluster.allServe());
        await load.register.nextWrite();
      }
      return `${cluster.members.length} new processes serve`;
    },
  },
  reconfiguration: {
    keys: { reconfigEnabled: "true", standaloneEnabled: "false" },
    async strike(scene) {
      const { cluster, leader } = scene;
      await reconfigure(scene, cluster.others(leader));
      const proof = await replaced(scene);
      await reconfigure(scene, cluster.others(leader), leader);
      await until("the old leader observes", async () => (await leader.mode()) === "observer");
      await reconfigure(scene, cluster.members);
      return `${proof}, which observes and then votes again`;
    },
  },
  allAtOnce: { needs: ["nft"], isRelayed: true, losesPower: true, strike: allAtOnce },
};
