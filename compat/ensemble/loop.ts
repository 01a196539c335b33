/**
 * Runs three servers under load (Zabra, ZooKeeper or a mix) and injects faults chosen from a seed: killing
 * the leader, a follower or all servers, pausing a server, or a rolling restart. A server may restart as the
 * other implementation on the same data directory. After each round, all members must have the same tree with
 * every acknowledged write, no session may be lost (including that of a third-party client library), and no
 * member may have reported a digest mismatch.
 *
 *   npm run loop:ensemble -- [--seconds 60] [--rounds N] [--seed N] [--members zabra,zabra,apache]
 *     [--migrate] [--fault killLeaderAhead]
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { freePort } from "../../test/support/freePorts.ts";
import { seeded } from "../folders/roundSettings.ts";
import { LibraryClient } from "./libraryClient.ts";
import { LoadedEnsemble, pause, Place } from "./members.ts";
import { runRounds } from "./rounds.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string" },
    rounds: { type: "string" },
    seed: { type: "string", default: String(Date.now() % 1_000_000) },
    members: { type: "string", default: "zabra,zabra,zabra" },
    migrate: { type: "boolean", default: false },
    fault: { type: "string" },
    verbose: { type: "boolean", default: false },
  },
});
const kinds = values.members.split(",");
const roundsMax = Number(values.rounds ?? Infinity);
const endMs = Date.now() + Number(values.seconds ?? (values.rounds === undefined ? 60 : Infinity)) * 1000;
const seed = Number(values.seed);
const random = seeded(seed);
const folder = mkdtempSync(join(tmpdir(), "zabra-ensemble-loop-"));
const places = kinds.map((kind, i) => new Place(folder, i + 1, kind));

function log(message: string): void {
  if (values.verbose) process.stdout.write(`${message}\n`);
}

const ensemble = new LoadedEnsemble(places, random, log);
// A leader can be paused for the 4 s of syncLimit before it is replaced, and it sees no pings during that
// time.
const client = new LibraryClient(places, 10_000);

/** Restarts the server. With --migrate, it may restart as the other implementation. */
async function back(place: Place): Promise<void> {
  if (values.migrate && random() < 0.5) place.kind = place.kind === "zabra" ? "apache" : "zabra";
  await place.launch();
}

const faults: Readonly<Record<string, () => Promise<void>>> = {
  async killLeader() {
    const { leader } = await ensemble.leaderAndFollowers();
    if (leader === undefined) return;
    await leader.server?.kill();
    await pause(random() * 1500);
    await back(leader);
  },
  async killFollower() {
    const { followers } = await ensemble.leaderAndFollowers();
    const follower = followers[Math.floor(random() * followers.length)];
    if (follower === undefined) return;
    await follower.server?.kill();
    await pause(random() * 2000);
    await back(follower);
  },
  async killAll() {
    for (const place of places) await place.server?.kill();
    await Promise.all(places.map((place) => back(place)));
  },
  async killTwo() {
    const [one, other] = [...places].sort(() => random() - 0.5);
    await Promise.all([one.server?.kill(), other.server?.kill()]);
    await pause(random() * 1500);
    await Promise.all([back(one), back(other)]);
  },
  /**
   * Transactions that a leader logged after losing all followers must be discarded once the followers elect a
   * new leader. The new leader sends TRUNC only if it has not proposed anything yet, so clients are kept away
   * from it.
   */
  async killLeaderAhead() {
    const { leader, followers } = await ensemble.leaderAndFollowers();
    if (leader === undefined || followers.length === 0) return;
    ensemble.places = [leader];
    for (const writer of ensemble.writers) writer.hangUp();
    await pause(500);
    await Promise.all(followers.map(async ({ server }) => server?.kill()));
    await pause(100);
    await leader.server?.kill();
    await Promise.all(followers.map((place) => back(place)));
    await Promise.all(followers.map((place) => place.serving()));
    await back(leader);
    await leader.serving();
    ensemble.places = places;
  },
  async pauseLeader() {
    const { leader } = await ensemble.leaderAndFollowers();
    await leader?.server?.pause(500 + random() * 6000);
  },
  async pauseFollower() {
    const { followers } = await ensemble.leaderAndFollowers();
    await followers[0]?.server?.pause(500 + random() * 6000);
  },
  async rollingRestart() {
    for (const place of places) {
      await place.server?.stop();
      await back(place);
      await place.serving();
      await pause(300);
    }
  },
};

async function round(number: number): Promise<string> {
  const names = values.fault?.split(",") ?? Object.keys(faults);
  const name = names[Math.floor(random() * names.length)];
  await client.through(() =>
    ensemble.whileWriting(async () => {
      log(`round ${number}: ${name}`);
      await faults[name]();
    }),
  );
  return name;
}

const servers: Record<string, string> = {};
for (const place of places)
  servers[`server.${place.sid}`] = `127.0.0.1:${await freePort()}:${await freePort()}`;
for (const place of places) await place.prepare(servers);
const title = (): string =>
  `seed ${seed}, members ${places.map(({ kind }) => kind).join(" ")}${values.migrate ? ", migrating" : ""}`;
await runRounds({ ensemble, folder, title, round, roundsMax, endMs });
