import type { Member } from "../../harness/ensemble.ts";
import { createSeededRandom, VerifiedLoad } from "../../harness/load.ts";
import { controlKind } from "../../harness/paths.ts";
import { reconfigureWithRetry } from "../../harness/reconfig.ts";
import type { Settings } from "../../harness/server.ts";
import { addCleanup, printNote, waitUntil, type Check } from "./harness.ts";
import { Observer } from "./observer.ts";
import { ProductionEnsemble } from "./productionEnsemble.ts";
import { reconfigSettings } from "./settings.ts";

/*
 * Tests the three ways of migrating to Zabra, each followed by a rollback. Clients write throughout and keep
 * their sessions.
 */

/**
 * A ZooKeeper ensemble that `zabra observe` has already replicated, plus clients that track their
 * acknowledged writes.
 */
class Migration {
  readonly production: ProductionEnsemble;
  /** The member that takes over the observer's host and data directory. */
  readonly newMember: Member;
  readonly #load: VerifiedLoad;

  private constructor(ensemble: ProductionEnsemble, newMember: Member) {
    this.production = ensemble;
    this.newMember = newMember;
    this.#load = new VerifiedLoad([...ensemble.members], createSeededRandom(1), () => undefined, 1);
  }

  static async start(kind: string, extraSettings: Settings = {}): Promise<Migration> {
    // The clients' consistency check uses `mntr`.
    const settings = { "4lw.commands.whitelist": "*", ...extraSettings };
    const ensemble = await ProductionEnsemble.startExclusive({ kind, settings });
    const migration = new Migration(ensemble, await ensemble.createMember(4, "zabra"));
    addCleanup(() => migration.newMember.kill());
    await migration.runStep(ensemble.members, async () => {
      const observer = await Observer.start(ensemble.getConnectString(), {
        dataDir: migration.newMember.dataDir,
      });
      await observer.waitForMoreComparisons();
      await observer.stop();
    });
    return migration;
  }

  /**
   * Calls `run` while clients write to the given members. Afterward, those members must have the same tree,
   * containing every acknowledged write.
   */
  async runStep(members: readonly Member[], run: () => Promise<void>): Promise<void> {
    this.#load.members = [...members];
    await this.#load.runWhileWriting(run);
  }

  /** Restarts a member. If `members` is given, the new zoo.cfg lists those members. */
  async restart(member: Member, kind = member.kind, members?: readonly Member[]): Promise<void> {
    await member.stop();
    member.kind = kind;
    await this.production.configure(member, members);
    await member.start();
  }

  async sortLeaderLast(): Promise<Member[]> {
    const leader = await this.production.waitForLeader();
    return [...this.production.members.filter((member) => member !== leader), leader];
  }

  /**
   * Verifies that the new member votes: kills another member, so that a quorum is possible only with the new
   * member.
   */
  async assertNewMemberVotes(): Promise<void> {
    const [victim, survivor] = this.production.members.filter((member) => member !== this.newMember);
    await this.runStep([survivor, this.newMember], async () => {
      await victim.kill();
      await this.production.waitForLeader();
    });
    await victim.start();
  }

  /**
   * Creates a ZooKeeper member for the rollback. The member needs the highest ID, because Zabra does not dial
   * back servers that are missing from its member list.
   */
  async createRollbackMember(): Promise<Member> {
    const member = await this.production.createMember(5, this.production.kind);
    addCleanup(() => member.kill());
    return member;
  }

  printSummary(): void {
    printNote(`${this.#load.ackedCount} writes acknowledged, none lost`);
  }
}

async function checkInPlaceMigration(kind: string): Promise<void> {
  const migration = await Migration.start(kind);
  for (const targetKind of ["zabra", kind])
    await migration.runStep(migration.production.members, async () => {
      for (const member of await migration.sortLeaderLast()) await migration.restart(member, targetKind);
    });
  migration.printSummary();
}

async function checkMigrationByReconfig(kind: string): Promise<void> {
  const migration = await Migration.start(kind, reconfigSettings);
  const { production: ensemble, newMember } = migration;
  const { members } = ensemble;
  const replaceMember = async (joiningMember: Member, leavingMember: Member): Promise<void> => {
    const remainingMembers = members.filter((member) => member !== leavingMember);
    await migration.runStep([...remainingMembers, joiningMember], async () => {
      await ensemble.configure(joiningMember, [...members, joiningMember]);
      await joiningMember.launch();
      await waitUntil(
        "the new server follows without voting",
        async () => (await joiningMember.getMode()) === "follower",
      );
      await reconfigureWithRetry(
        () => remainingMembers[0],
        { joining: joiningMember.formatServerLine() },
        () => undefined,
      );
      await reconfigureWithRetry(
        () => remainingMembers[0],
        { leaving: String(leavingMember.sid) },
        () => undefined,
      );
      await leavingMember.stop();
      members.splice(members.indexOf(leavingMember), 1, joiningMember);
    });
  };
  const oldMember = await ensemble.waitForFollower();
  addCleanup(() => oldMember.kill());
  await replaceMember(newMember, oldMember);
  await migration.assertNewMemberVotes();
  await replaceMember(await migration.createRollbackMember(), newMember);
  migration.printSummary();
}

async function checkMigrationByRestarts(kind: string): Promise<void> {
  const migration = await Migration.start(kind);
  const { production: ensemble, newMember } = migration;
  const { members } = ensemble;
  const addMember = async (joiningMember: Member): Promise<void> => {
    const newMembers = [...members, joiningMember];
    await migration.runStep(newMembers, async () => {
      // A four-member ensemble needs three servers for a quorum, so the new server must join before any other
      // server restarts.
      await ensemble.configure(joiningMember, newMembers);
      await joiningMember.start();
      for (const member of await migration.sortLeaderLast())
        await migration.restart(member, member.kind, newMembers);
      members.push(joiningMember);
    });
  };
  const removeMember = async (leavingMember: Member): Promise<void> => {
    const remainingMembers = members.filter((member) => member !== leavingMember);
    await migration.runStep(remainingMembers, async () => {
      // Move leadership off the leaving member first, because a server does not follow a leader that is
      // missing from its member list.
      if ((await ensemble.waitForLeader()) === leavingMember) await migration.restart(leavingMember);
      for (const member of await migration.sortLeaderLast())
        if (member !== leavingMember) await migration.restart(member, member.kind, remainingMembers);
      await leavingMember.stop();
      members.splice(members.indexOf(leavingMember), 1);
    });
  };
  const oldMember = await ensemble.waitForFollower();
  addCleanup(() => oldMember.kill());
  await addMember(newMember);
  await removeMember(oldMember);
  await migration.assertNewMemberVotes();
  await addMember(await migration.createRollbackMember());
  await removeMember(newMember);
  migration.printSummary();
}

/**
 * ZooKeeper 3.8.4 is excluded from the checks in which a ZooKeeper server joins under load with an empty data
 * directory. That version can throw while joining, even with a 3.8.4 leader, and then reports digest
 * mismatches.
 */
export const takeoverChecks: Check[] = [
  {
    name: `takeover ${controlKind}: migrates in place and rolls back`,
    run: () => checkInPlaceMigration(controlKind),
  },
  {
    name: "takeover apache-3.8.4: migrates in place and rolls back",
    run: () => checkInPlaceMigration("apache-3.8.4"),
  },
  {
    name: `takeover ${controlKind}: migrates with reconfig and rolls back`,
    run: () => checkMigrationByReconfig(controlKind),
  },
  {
    name: `takeover ${controlKind}: migrates with rolling restarts and rolls back`,
    run: () => checkMigrationByRestarts(controlKind),
  },
];
