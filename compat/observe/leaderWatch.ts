import { pause } from "../ensemble/members.ts";
import { Load } from "./clients.ts";
import type { LeaderLook, Member, Production } from "./production.ts";
import { afterwards, require, requireEqual, until } from "./scene.ts";

const writesPerSecond = 300;
const writeBytes = 4000;
const heads = [
  "the observer",
  "Apache",
  "leader free after",
  "its queue at most",
  "its heap before, at most, after",
  "slowest write",
  "writes, failed",
  "snapshots",
  "the command",
];
const rows: string[][] = [];

/** Generates write load on an ensemble and samples its leader five times per second. */
export class LeaderWatch {
  readonly load: Load;
  readonly #production: Production;
  readonly #leader: Member;
  readonly #before: LeaderLook;
  readonly #snapshotsBefore: number;
  readonly #epoch: bigint;
  readonly #looking: Promise<void>;
  #queuedBytesMax = 0;
  #heapBytesMax = 0;
  #faultMs = 0;
  #freeAfterMs: number | null = null;
  #isOver = false;

  private constructor(production: Production, leader: Member, load: Load, before: LeaderLook, zxid: bigint) {
    this.#production = production;
    this.#leader = leader;
    this.load = load;
    this.#before = before;
    this.#epoch = zxid >> 32n;
    this.#snapshotsBefore = production.snapshotsSent();
    load.slowestMs = 0;
    this.#looking = this.#keepLooking();
    this.#looking.catch(() => undefined);
    afterwards(() => (this.#isOver = true));
  }

  static async begin(production: Production): Promise<LeaderWatch> {
    const leader = await production.leader();
    await until("an earlier observer has left", async () => (await leader.look()).observers === 0);
    const load = await Load.start(production.members, writesPerSecond, writeBytes);
    // The leader caches its last 500 transactions. Flush out the large transactions that built the tree.
    await load.goesOn(550);
    const before = await leader.look("tidy");
    await load.goesOn(20);
    return new LeaderWatch(production, leader, load, before, await leader.zxid());
  }

  get snapshotsCount(): number {
    return this.#production.snapshotsSent() - this.#snapshotsBefore;
  }

  /**
   * Starts timing how long the leader takes to drop the observer. If this is never called, that table cell is
   * empty.
   */
  faultBegins(): void {
    this.#faultMs = Date.now();
  }

  /** Waits until the leader has dropped the observer. */
  async isFree(seconds = 60): Promise<void> {
    await until("the leader lets go", async () => (await this.#leader.look()).observers === 0, seconds);
    if (this.#faultMs > 0) this.#freeAfterMs = Date.now() - this.#faultMs;
  }

  /** Records the measurements and asserts that the ensemble was unaffected. */
  async end(name: string, command: string, snapshotsMax: number): Promise<void> {
    const { load } = this;
    await load.goesOn(300);
    this.#isOver = true;
    await this.#looking;
    await load.stop();
    const after = await this.#leader.look("tidy");
    const heap = [this.#before.heapBytes, this.#heapBytesMax, after.heapBytes];
    rows.push([
      name,
      this.#production.form.kind.replace("apache-", ""),
      this.#freeAfterMs === null ? "" : `${(this.#freeAfterMs / 1000).toFixed(1)} s`,
      `${(this.#queuedBytesMax / 1e6).toFixed(1)} MB`,
      `${heap.map((bytes) => Math.round(bytes / 1e6)).join(", ")} MB`,
      `${Math.round(load.slowestMs)} ms`,
      `${load.ackedCount}, ${load.failedCount}`,
      String(this.snapshotsCount),
      command,
    ]);
    requireEqual((await this.#leader.zxid()) >> 32n, this.#epoch, "the epoch");
    requireEqual(load.failedCount, 0, "writes that have failed");
    require(load.slowestMs < 10_000, `a write has taken ${Math.round(load.slowestMs)} ms`);
    require(after.heapBytes <
      this.#before.heapBytes + 20e6, `the leader's heap stays larger: ${heap.join()}`);
    require(this.snapshotsCount <= snapshotsMax, `${this.snapshotsCount} snapshots were sent`);
  }

  async #keepLooking(): Promise<void> {
    while (!this.#isOver) {
      const { queuedBytes, heapBytes } = await this.#leader.look();
      this.#queuedBytesMax = Math.max(this.#queuedBytesMax, queuedBytes);
      this.#heapBytesMax = Math.max(this.#heapBytesMax, heapBytes);
      await pause(200);
    }
  }
}

/** Returns all measurements as a Markdown table, or an empty string if there are none. */
export function harmTable(): string {
  if (rows.length === 0) return "";
  const lines = [heads, heads.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |\n`);
  return `\nUp to ${writesPerSecond} writes of ${writeBytes} bytes a second:\n\n${lines.join("")}\n`;
}
