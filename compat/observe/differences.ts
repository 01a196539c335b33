import { readdirSync } from "node:fs";
import { join } from "node:path";
import { changeByte } from "../../test/support/changedByte.ts";
import { dataAt, flood, Load, newPath, put, session } from "./clients.ts";
import { isProgress, Observer, signal } from "./observer.ts";
import { Production, type Form } from "./production.ts";
import { atUsualPorts, Relay, relayHost } from "./relay.ts";
import { require, requireEqual, tell, until, type Check } from "./scene.ts";

/* Each check corrupts one byte, and `zabra observe` must report the difference. */

async function requireDifferent(observer: Observer, sinceMs: number): Promise<void> {
  const line = await observer.line(
    "it tells of the difference",
    (one) => one["event"] === "different",
    0,
    60,
  );
  tell(`told after ${((Date.now() - sinceMs) / 1000).toFixed(1)} s`);
  require(/^0x[0-9a-f]+$/.test(String(line["zxid"])), `no zxid in ${JSON.stringify(line)}`);
  requireEqual(await observer.ended(), 22, "the exit code");
  requireEqual(observer.processes(), [], "processes that are left");
  const files = readdirSync(join(observer.dataDir, "version-2"));
  require(files.some((name) => name.startsWith("snapshot.")), "the folder has not stayed");
}

/** Creates a znode with unique data and returns that data. */
async function putNeedle(production: Production, path = newPath("needle")): Promise<string> {
  const needle = `the data of ${path}.`;
  await put((await production.follower()).port, path, needle);
  return needle;
}

async function inFolder(production: Production, kind: "snapshot" | "log"): Promise<void> {
  const early = await putNeedle(production);
  const first = await Observer.start(production.addresses());
  const late = await putNeedle(production);
  await first.catchesUp(production);
  await first.stop();
  changeByte(first.dataDir, kind, kind === "log" ? late : early);
  await Load.start(production.members, 20);
  const snapshots = production.snapshotsSent();
  const again = (): Promise<Observer> => Observer.spawn(production.addresses(), { dataDir: first.dataDir });
  await requireDifferent(await again(), Date.now());
  // The difference must still be reported after a restart.
  await requireDifferent(await again(), Date.now());
  requireEqual(production.snapshotsSent() - snapshots, 0, "snapshots that would hide it");
}

/**
 * @param perSecond Rate of background writes. If it is 0, the only transaction that follows is the close of
 *   the writer's session.
 */
async function inTransaction(production: Production, perSecond: number): Promise<void> {
  const relay = await Relay.open(production);
  const observer = await Observer.start(production.addresses(relayHost));
  const snapshots = production.snapshotsSent();
  if (perSecond > 0) await Load.start(production.members, perSecond);
  const path = newPath("needle");
  relay.change(`the data of ${path}.`);
  await putNeedle(production, path);
  await requireDifferent(observer, Date.now());
  const { path: named, outliers } = observer.lines.at(-1) ?? {};
  requireEqual([named, outliers], [path, [254]], "the znode and the outlier");
  requireEqual([relay.changedCount, production.snapshotsSent() - snapshots], [1, 0], "bytes and snapshots");
}

async function inSnapshot(production: Production): Promise<void> {
  const relay = await Relay.open(production);
  relay.change(await putNeedle(production));
  await Load.start(production.members, 20);
  const snapshots = production.snapshotsSent();
  await requireDifferent(await Observer.spawn(production.addresses(relayHost)), Date.now());
  requireEqual([relay.changedCount, production.snapshotsSent() - snapshots], [1, 1], "bytes and snapshots");
}

/**
 * Until the leader is idle, its digests may be mispredictions carried over from before the observer started.
 * The difference must be reported at the first idle period.
 */
async function inSnapshotFlooded(production: Production): Promise<void> {
  const relay = await Relay.open(production);
  relay.change(await putNeedle(production));
  const stop = await flood((await production.leader()).port);
  const observer = await Observer.spawn(production.addresses(relayHost));
  const isDecided = (): boolean => observer.exit !== undefined;
  await until("three lines of progress", () => isDecided() || observer.lines.filter(isProgress).length >= 3);
  tell(isDecided() ? "it has ended within the flood" : "it has told nothing within the flood");
  stop();
  await Load.start(production.members, 20);
  await requireDifferent(observer, Date.now());
}

/** Restarts a follower from a log with a corrupted byte, which ZooKeeper does not reject. */
async function amongVoters(form: Form): Promise<void> {
  const production = await Production.own(form);
  const path = newPath("needle");
  const needle = await putNeedle(production, path);
  const load = await Load.start(production.members, 200);
  const words = form.adminServers === "own" ? ["--admin-servers", production.adminServers] : [];
  const addresses = form.adminServers === "own" ? production.addresses() : await atUsualPorts(production);
  const observer = await Observer.start(addresses, { words });
  await load.goesOn(300);
  await observer.progress();
  await load.stop();
  const isTold = (line: Readonly<Record<string, unknown>>): boolean => line["event"] === "voters-differ";
  requireEqual(observer.lines.filter(isTold), [], "what it says of voters that agree");
  const odd = await production.follower();
  await odd.server?.stop();
  changeByte(odd.dataDir, "log", needle);
  await odd.launch();
  await odd.serving();
  require((await dataAt(await session(odd.port), path)) !== needle, "the follower has the right data");
  await Load.start(production.members, 200);
  const sinceMs = Date.now();
  const {
    servers,
    zxid,
    outliers,
    path: named,
  } = await observer.line("it tells that voters differ", isTold, 0, 150);
  tell(`told after ${Math.round((Date.now() - sinceMs) / 1000)} s: ${JSON.stringify({ zxid, servers })}`);
  require(Array.isArray(servers) && servers.includes(odd.sid), `server ${odd.sid} is not named`);
  requireEqual([outliers, named], [[odd.sid], path], "the outlier and the znode");
  await observer.comparesMore();
  signal(observer.pid, "SIGTERM");
  requireEqual(await observer.ended(), 1, "the exit code while the voters differ");
}

const ways = {
  "a transaction on the wire": (production: Production) => inTransaction(production, 20),
  "the last write on the wire": (production: Production) => inTransaction(production, 0),
  "a transaction on the wire, under load": (production: Production) => inTransaction(production, 2000),
  "the snapshot on the wire": inSnapshot,
  "the snapshot on the wire, when the leader rests at last": inSnapshotFlooded,
  "the snapshot of its folder": (production: Production) => inFolder(production, "snapshot"),
  "the log of its folder": (production: Production) => inFolder(production, "log"),
};
const hosts = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];

export const differenceChecks: Check[] = [
  ...["apache-3.9.6", "apache-3.6.4", "apache-3.4.14"].flatMap((kind) =>
    Object.entries(ways).map(([name, run], i) => ({
      name: `difference ${kind}: a byte in ${name}`,
      isInSlice: kind === "apache-3.9.6" && i === 0,
      run: async () => run(await Production.shared({ kind })),
    })),
  ),
  {
    name: "difference apache-3.9.6: among voters, by --admin-servers",
    run: () => amongVoters({ kind: "apache-3.9.6", adminServers: "own" }),
  },
  {
    name: "difference apache-3.6.4: among voters, on port 8080 beside 2181",
    run: () => amongVoters({ kind: "apache-3.6.4", adminServers: "usual", hosts }),
  },
];
