import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Place } from "../compat/ensemble/members.ts";
import { addressOf, type Machines } from "../compat/ensemble/namespaces.ts";
import { freePort } from "../test/support/freePorts.ts";

type Keys = Readonly<Record<string, string>>;

/**
 * Prepares, but does not launch, three servers of the given implementation with default settings plus `more`.
 * Removes them when `work` completes.
 * @param machines Simulated hosts to run the servers on, or null to run all of them on localhost.
 */
export async function withThreeServers(
  kind: string,
  more: Keys | ((sid: number) => Keys),
  work: (places: readonly Place[]) => Promise<void>,
  machines: Machines | null = null,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "zabra-bench-three-"));
  const places = [1, 2, 3].map((sid) => new Place(folder, sid, kind));
  const keys: Record<string, string> = {
    tickTime: "2000",
    initLimit: "10",
    syncLimit: "5",
    snapCount: "100000",
    preAllocSize: "65536",
  };
  const hostOf = (sid: number): string => (machines === null ? "127.0.0.1" : addressOf(sid));
  for (const { sid } of places)
    keys[`server.${sid}`] = `${hostOf(sid)}:${await freePort()}:${await freePort()}`;
  for (const place of places) {
    const own = typeof more === "function" ? more(place.sid) : more;
    await place.prepare({ ...keys, ...own, clientPortAddress: hostOf(place.sid) });
    if (machines === null) continue;
    await machines.forward(place.port, place.sid);
    place.prefix = machines.prefixOf(place.sid);
  }
  try {
    await work(places);
  } finally {
    for (const place of places) await place.server?.kill();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Resolves with the leader once one has been elected and all other members are serving. */
export async function leaderOf(places: readonly Place[]): Promise<Place> {
  for (;;) {
    const modes = await Promise.all(places.map((place) => place.mode()));
    const leader = modes.indexOf("leader");
    if (leader >= 0 && modes.every((mode) => mode !== "none")) return places[leader];
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}
