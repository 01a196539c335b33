import { cpSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { RawClient } from "../../../test/harness/rawClient.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import { configureStandalone, hasZnode, launch, write, type Case } from "./stage.ts";

/** Checks that all members serve, agree on the write, and have had no reason to copy their data. */
async function describeEnsemble(ensemble: Ensemble, shouldHaveWrite = true): Promise<string> {
  await ensemble.waitUntilServing();
  await write(ensemble.members[0], "/probe");
  for (const member of ensemble.members) {
    if ((await hasZnode(member)) !== shouldHaveWrite || !(await hasZnode(member, "/probe")))
      return `server ${member.sid} has the wrong data`;
    if (readdirSync(member.dataDir).some((name) => name.startsWith("before-")))
      return `server ${member.sid} has copied its data`;
  }
  return "Works";
}

async function restartAs(ensemble: Ensemble, kind: string): Promise<void> {
  for (const member of ensemble.members) {
    await member.stop();
    member.kind = kind;
    await member.launch();
    await ensemble.waitUntilServing();
    await write(member, `/${kind}-${member.launches.length}-${member.sid}`);
  }
}

/** The ordinary procedures, which must need no further step on either server. */
export const procedures: readonly Case[] = [
  {
    title: "A majority starts first, and the other member later",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      await ensemble.start(ensemble.members.slice(1));
      await write(ensemble.members[1]);
      await ensemble.members[0].launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "Members start in order",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [first, second, third] = ensemble.members;
      await first.launch();
      await first.waitForMode("looking");
      await second.start();
      await write(second);
      await third.launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "Three new installations have each run standalone, with health checks and a test znode",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      for (const member of ensemble.members) configureStandalone(member);
      await launch(...ensemble.members);
      for (const member of ensemble.members) for (let i = member.sid; i <= 3; i++) await hasZnode(member);
      for (const member of ensemble.members) {
        const client = await RawClient.openSession(member.port);
        await client.create("/test");
        await client.delete("/test");
        await client.closeSession();
      }
      await ensemble.stop();
      for (const member of ensemble.members) member.configure();
      await ensemble.start();
      await write(ensemble.members[0]);
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "The first leader crashes",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      await ensemble.start();
      const leader = await ensemble.getLeader();
      await leader.kill();
      await write(await ensemble.waitUntilFormed(ensemble.getMembersExcept(leader)));
      await leader.launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "One server grows to three",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      const [old, second, third] = ensemble.members;
      configureStandalone(old);
      await launch(old);
      await write(old);
      await old.stop();
      old.configure();
      await ensemble.start([old, second]);
      await third.launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "Members are migrated from ZooKeeper, rolled back, and migrated again",
    async run(stage) {
      const ensemble = await stage.createEnsemble();
      for (const member of ensemble.members) member.kind = "apache";
      await ensemble.start();
      await write(ensemble.members[0]);
      for (const kind of [stage.kind, "apache", stage.kind]) await restartAs(ensemble, kind);
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "A backup is copied to all members",
    async run(stage) {
      const ensemble = await stage.startEnsemble();
      const backupDir = join(stage.dir, "backup");
      const filter = (source: string): boolean => /\/(version-2|(log|snapshot)\.\w+)$/.test(source);
      cpSync(join(ensemble.members[0].dataDir, "version-2"), backupDir, { recursive: true, filter });
      await write(ensemble.members[0], "/probe");
      await ensemble.stop();
      for (const member of ensemble.members) {
        member.wipe();
        cpSync(backupDir, join(member.dataDir, "version-2"), { recursive: true });
      }
      await ensemble.launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "The logs and snapshots of all members are replaced with an earlier copy",
    async run(stage) {
      const ensemble = await stage.startEnsemble();
      await ensemble.stop();
      for (const { dataDir } of ensemble.members) cpSync(dataDir, `${dataDir}-copy`, { recursive: true });
      await ensemble.start();
      await write(ensemble.members[0], "/probe");
      await ensemble.stop();
      for (const { dataDir } of ensemble.members) {
        const listFiles = (dir: string): string[] =>
          readdirSync(join(dir, "version-2")).flatMap((name) =>
            /^(log|snapshot)\./.test(name) ? `version-2/${name}` : [],
          );
        for (const name of listFiles(dataDir)) rmSync(join(dataDir, name));
        for (const name of listFiles(`${dataDir}-copy`))
          cpSync(join(`${dataDir}-copy`, name), join(dataDir, name));
      }
      await ensemble.launch();
      return describeEnsemble(ensemble);
    },
  },
  {
    title: "All members are reset on purpose",
    async run(stage) {
      const ensemble = await stage.startEnsemble();
      await ensemble.stop();
      for (const member of ensemble.members) member.wipe();
      await ensemble.launch();
      return describeEnsemble(ensemble, false);
    },
  },
];
