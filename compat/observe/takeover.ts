import { mkdirSync } from "node:fs";
import { change } from "../ensemble/configs.ts";
import { LoadedEnsemble } from "../ensemble/members.ts";
import { seeded } from "../folders/roundSettings.ts";
import { Observer } from "./observer.ts";
import { Member, Production, type Keys } from "./production.ts";
import { afterwards, tell, until, type Check } from "./scene.ts";
import { dynamic } from "./settings.ts";

/*
 * Tests the three ways of migrating to Zabra, each followed by a rollback. Clients write throughout and keep
 * their sessions.
 */

/** A ZooKeeper ensemble that has been observed, plus clients that track their acknowledged writes. */
class Move {
  readonly production: Production;
  /** The member that takes over the observer's host and data directory. */
  readonly newcomer: Member;
  readonly #clients: LoadedEnsemble;

  private constructor(production: Production, newcomer: Member) {
    this.production = production;
    this.newcomer = newcomer;
    this.#clients = new LoadedEnsemble([...production.members], seeded(1), () => undefined, 1);
  }

  static async begin(kind: string, keys: Keys = {}): Promise<Move> {
    // The clients' consistency check uses `mntr`.
    const more = { "4lw.commands.whitelist": "*", ...keys };
    const production = await Production.own({ kind, keys: more });
    const move = new Move(production, await Member.at(production.folder, 4, "zabra"));
    afterwards(() => move.newcomer.server?.kill());
    mkdirSync(move.newcomer.folder);
    await move.step(production.members, async () => {
      const observer = await Observer.start(production.addresses(), { dataDir: move.newcomer.dataDir });
      await observer.comparesMore();
      await observer.stop();
    });
    return move;
  }

  /**
   * Calls `run` while clients write to the given members. Afterward, those members must have the same tree,
   * containing every acknowledged write.
   */
  async step(members: readonly Member[], run: () => Promise<void>): Promise<void> {
    this.#clients.places = [...members];
    await this.#clients.whileWriting(run);
  }

  /** Restarts a member. If `members` is given, the new zoo.cfg lists those members. */
  async restart(member: Member, kind = member.kind, members?: readonly Member[]): Promise<void> {
    await member.server?.stop();
    member.kind = kind;
    await this.production.configure(member, members);
    await member.launch();
    await member.serving();
  }

  async leaderLast(): Promise<Member[]> {
    const leader = await this.production.leader();
    return [...this.production.members.filter((member) => member !== leader), leader];
  }

  /**
   * Verifies that the new member votes, by killing another member so that there is no majority without the
   * new one.
   */
  async needsNewcomer(): Promise<void> {
    const [one, other] = this.production.members.filter((member) => member !== this.newcomer);
    await this.step([other, this.newcomer], async () => {
      await one.server?.kill();
      await this.production.leader();
    });
    await one.launch();
    await one.serving();
  }

  /**
   * Creates a ZooKeeper member for the rollback. It needs the highest ID, because Zabra does not dial back a
   * server that is missing from its member list.
   */
  async apacheAgain(): Promise<Member> {
    const member = await Member.at(this.production.folder, 5, this.production.form.kind);
    afterwards(() => member.server?.kill());
    return member;
  }

  end(): void {
    tell(`${this.#clients.ackedCount} writes acknowledged, none lost`);
  }
}

async function sameMachines(kind: string): Promise<void> {
  const move = await Move.begin(kind);
  for (const next of ["zabra", kind])
    await move.step(move.production.members, async () => {
      for (const member of await move.leaderLast()) await move.restart(member, next);
    });
  move.end();
}

async function byReconfig(kind: string): Promise<void> {
  const move = await Move.begin(kind, dynamic);
  const { production, newcomer } = move;
  const { members } = production;
  const swap = async (comes: Member, goes: Member): Promise<void> => {
    const stays = members.filter((member) => member !== goes);
    await move.step([...stays, comes], async () => {
      await production.configure(comes, [...members, comes]);
      await comes.launch();
      await until("it follows without a vote", async () => (await comes.mode()) === "follower");
      await change(
        () => stays[0],
        { joining: comes.joining() },
        () => undefined,
      );
      await change(
        () => stays[0],
        { leaving: String(goes.sid) },
        () => undefined,
      );
      await goes.server?.stop();
      members.splice(members.indexOf(goes), 1, comes);
    });
  };
  const old = await production.follower();
  afterwards(() => old.server?.kill());
  await swap(newcomer, old);
  await move.needsNewcomer();
  await swap(await move.apacheAgain(), newcomer);
  move.end();
}

async function byRestarts(kind: string): Promise<void> {
  const move = await Move.begin(kind);
  const { production, newcomer } = move;
  const { members } = production;
  const add = async (comes: Member): Promise<void> => {
    const all = [...members, comes];
    await move.step(all, async () => {
      // A four-member list needs three servers running, so the new server must be following before another
      // one stops.
      await production.configure(comes, all);
      await comes.launch();
      await comes.serving();
      for (const member of await move.leaderLast()) await move.restart(member, member.kind, all);
      members.push(comes);
    });
  };
  const remove = async (goes: Member): Promise<void> => {
    const stays = members.filter((member) => member !== goes);
    await move.step(stays, async () => {
      // A server does not follow a leader that is missing from its own member list.
      if ((await production.leader()) === goes) await move.restart(goes);
      for (const member of await move.leaderLast())
        if (member !== goes) await move.restart(member, member.kind, stays);
      await goes.server?.stop();
      members.splice(members.indexOf(goes), 1);
    });
  };
  const old = await production.follower();
  afterwards(() => old.server?.kill());
  await add(newcomer);
  await remove(old);
  await move.needsNewcomer();
  await add(await move.apacheAgain());
  await remove(newcomer);
  move.end();
}

/**
 * ZooKeeper 3.8.4 is excluded from the checks in which a ZooKeeper server joins under load with an empty data
 * directory. That version can throw while joining, even with a 3.8.4 leader, and then reports digest
 * mismatches.
 */
export const takeoverChecks: Check[] = [
  { name: "takeover apache-3.9.6: the same machines, and back", run: () => sameMachines("apache-3.9.6") },
  { name: "takeover apache-3.8.4: the same machines, and back", run: () => sameMachines("apache-3.8.4") },
  { name: "takeover apache-3.9.6: joins by reconfig, and back", run: () => byReconfig("apache-3.9.6") },
  { name: "takeover apache-3.9.6: joins by restarts, and back", run: () => byRestarts("apache-3.9.6") },
];
