import { changeDescriptions, type Change } from "../../client/subtree/diff.ts";
import { monotonicMs, setImmediate } from "../../node/realTime.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import { formatCount } from "../terminal/progress.ts";

/** Maximum number of paths displayed for each kind of change. */
const maxDisplayedPaths = 5;

export type AclChange = Extract<Change, { kind: "acl" }>;

type ChangeKind = keyof typeof changeDescriptions;

/** Maximum number of changes to cache. A larger plan is recomputed when it is applied. */
const maxCachedChanges = 100_000;
/** How long to run before yielding to the event loop, so that the session stays alive. */
const yieldIntervalMs = 50;

/**
 * Measured size of the log record that creates or deletes a temporary child to advance a sequence counter,
 * excluding the parent's path.
 */
const sequenceSkipOverheadBytes = 32;

/** Counts changes and records the first few paths of each kind. */
export class ChangeSummary {
  readonly #counts = new Map<ChangeKind, number>();
  readonly #samplePaths = new Map<ChangeKind, string[]>();
  #cachedChanges: Change[] | null = [];
  readonly #aclChanges: AclChange[] = [];
  /** Estimated number of transaction log bytes that advancing the sequence counters adds on each server. */
  sequenceSkipBytes = 0;
  /**
   * The total amount by which sequence counters must be advanced, and the znode with the largest increase.
   */
  sequenceSkips = 0;
  largestSkip: { readonly path: string; readonly count: number } = { path: "", count: 0 };

  /** Counts all changes, yielding periodically to keep the session alive. */
  static async from(changes: Iterable<Change>): Promise<ChangeSummary> {
    const summary = new ChangeSummary();
    let lastYieldMs = monotonicMs();
    for (const change of changes)
      if (change.kind !== "pause") summary.#add(change);
      else if (monotonicMs() - lastYieldMs > yieldIntervalMs) {
        await new Promise((resolve) => setImmediate(resolve));
        lastYieldMs = monotonicMs();
      }
    return summary;
  }

  #add(change: Exclude<Change, { kind: "pause" }>): void {
    const { kind, path } = change;
    const count = this.#counts.get(kind) ?? 0;
    this.#counts.set(kind, count + 1);
    if (count === 0) this.#samplePaths.set(kind, []);
    if (count < maxDisplayedPaths) this.#samplePaths.get(kind)?.push(path);
    this.#cachedChanges?.push(change);
    if ((this.#cachedChanges?.length ?? 0) > maxCachedChanges) this.#cachedChanges = null;
    if (change.kind === "acl") this.#aclChanges.push(change);
    if (change.kind !== "raise") return;
    this.sequenceSkipBytes += change.count * 2 * (Buffer.byteLength(path) + sequenceSkipOverheadBytes);
    this.sequenceSkips += change.count;
    if (change.count > this.largestSkip.count) this.largestSkip = change;
  }

  /** All changes, or null if there are too many to cache. */
  get cachedChanges(): readonly Change[] | null {
    return this.#cachedChanges;
  }

  /**
   * The ACL changes that need an interim ACL while data is written. Empty if the plan neither creates znodes
   * nor updates their data.
   */
  get aclsToRestrict(): readonly AclChange[] {
    return this.#counts.has("create") || this.#counts.has("set") ? this.#aclChanges : [];
  }

  /** Whether there is nothing to write. */
  get isEmpty(): boolean {
    return (["delete", "create", "set", "acl", "raise"] as const).every((kind) => !this.#counts.has(kind));
  }

  /**
   * Whether the desired state specifies a container or TTL type for a znode that already exists. Clients
   * cannot read a znode's type, so the type cannot be verified.
   */
  get hasUnverifiableTypes(): boolean {
    return this.#counts.has("unseen");
  }

  /** Returns one line for each kind of change, with the number of znodes and the first few paths. */
  formatLines(kinds = Object.keys(changeDescriptions) as ChangeKind[]): string[] {
    return kinds.flatMap((kind) => {
      const description = changeDescriptions[kind];
      const count = this.#counts.get(kind) ?? 0;
      if (count === 0) return [];
      const paths = (this.#samplePaths.get(kind) ?? []).map((path) => escapeInvisible(path));
      const ellipsis = count > paths.length ? ", …" : "";
      return [
        `${description} ${formatCount(count)} znode${count === 1 ? "" : "s"}: ${paths.join(", ")}${ellipsis}`,
      ];
    });
  }
}

/**
 * The changes that the user has confirmed. If the plan is recomputed after a concurrent write, any new
 * deletions or overwrites need a new confirmation.
 */
export class ConfirmedChanges {
  readonly #confirmedKeys = new Set<string>();

  /** Adds the changes of a plan. If there were too many to cache, they are treated as unconfirmed. */
  add({ cachedChanges }: ChangeSummary): void {
    for (const { kind, path } of cachedChanges ?? []) this.#confirmedKeys.add(`${kind} ${path}`);
  }

  /**
   * Yields the deletions and overwrites in a plan that have not been confirmed. `pause` entries are passed
   * through.
   */
  *filterUnconfirmed(changes: Iterable<Change>): Generator<Change, undefined> {
    for (const change of changes) if (change.kind === "pause" || !this.#isConfirmed(change)) yield change;
  }

  #isConfirmed({ kind, path }: Change): boolean {
    if (kind === "set" || kind === "acl")
      return [kind, "create", "delete"].some((confirmedKind) =>
        this.#confirmedKeys.has(`${confirmedKind} ${path}`),
      );
    if (kind !== "delete") return true;
    // A confirmed deletion also covers any descendants that clients create later.
    for (let ancestor = path; ancestor !== "/"; ancestor = getParentPath(ancestor))
      if (this.#confirmedKeys.has(`delete ${ancestor}`)) return true;
    return false;
  }
}
