import { lineByKind, type Change } from "../../core/changes/treeChanges.ts";
import { parentPath } from "../../core/changes/znodeWalk.ts";
import { visibleText } from "../../core/visibleText.ts";
import { setImmediate, steadyMs } from "../../node/realTime.ts";
import { countText } from "./progressLine.ts";

/** Paths of each kind that are shown. */
const shownMax = 5;

export type AclChange = Extract<Change, { kind: "acl" }>;

type Kind = keyof typeof lineByKind;

/** Changes that are kept. More are compared again when they are written. */
const keptMax = 100_000;
/** Time after which the session and others have their turn. */
const sliceMs = 50;

/** Measured log size of creating or deleting a temporary child, without its parent's path. */
const raiseOverheadBytes = 32;

/** Counts changes, and keeps the first paths of each kind. */
export class ChangeTally {
  readonly #counts = new Map<Kind, number>();
  readonly #paths = new Map<Kind, string[]>();
  #kept: Change[] | null = [];
  readonly #aclChanges: AclChange[] = [];
  /** Estimated size of the transaction log for `raises`, on each server. */
  raiseBytes = 0;
  /** Sequence numbers that are taken, and the znode that needs most of them. */
  raises = 0;
  highestRaise: { readonly path: string; readonly count: number } = { path: "", count: 0 };

  /** Counts all changes. The session lives on meanwhile. */
  static async of(changes: Iterable<Change>): Promise<ChangeTally> {
    const tally = new ChangeTally();
    let sinceMs = steadyMs();
    for (const change of changes)
      if (change.kind !== "pause") tally.#add(change);
      else if (steadyMs() - sinceMs > sliceMs) {
        await new Promise((goOn) => setImmediate(goOn));
        sinceMs = steadyMs();
      }
    return tally;
  }

  #add(change: Exclude<Change, { kind: "pause" }>): void {
    const { kind, path } = change;
    const count = this.#counts.get(kind) ?? 0;
    this.#counts.set(kind, count + 1);
    if (count === 0) this.#paths.set(kind, []);
    if (count < shownMax) this.#paths.get(kind)?.push(path);
    this.#kept?.push(change);
    if ((this.#kept?.length ?? 0) > keptMax) this.#kept = null;
    if (change.kind === "acl") this.#aclChanges.push(change);
    if (change.kind !== "raise") return;
    this.raiseBytes += change.count * 2 * (Buffer.byteLength(path) + raiseOverheadBytes);
    this.raises += change.count;
    if (change.count > this.highestRaise.count) this.highestRaise = change;
  }

  /** All changes, or null if they are too many. */
  get kept(): readonly Change[] | null {
    return this.#kept;
  }

  /** The ACL changes, unless the plan writes no data or znode that the previous ACLs could expose. */
  get aclsToRestrict(): readonly AclChange[] {
    return this.#counts.has("create") || this.#counts.has("set") ? this.#aclChanges : [];
  }

  /** Whether there is nothing to write. */
  get isEmpty(): boolean {
    return (["delete", "create", "set", "acl", "raise"] as const).every((kind) => !this.#counts.has(kind));
  }

  /** Whether znodes are there that are to be containers or to have a TTL. */
  get hasUnseen(): boolean {
    return this.#counts.has("unseen");
  }

  /** Returns a line for each kind: the number of znodes and the first paths. */
  lines(kinds = Object.keys(lineByKind) as Kind[]): string[] {
    return kinds.flatMap((kind) => {
      const what = lineByKind[kind];
      const count = this.#counts.get(kind) ?? 0;
      if (count === 0) return [];
      const paths = (this.#paths.get(kind) ?? []).map((path) => visibleText(path));
      const more = count > paths.length ? ", …" : "";
      return [`${what} ${countText(count)} znode${count === 1 ? "" : "s"}: ${paths.join(", ")}${more}`];
    });
  }
}

/**
 * The changes that a user has seen and agreed to. Clients may write meanwhile, and a later plan could then
 * delete or overwrite what nobody has shown.
 */
export class AgreedChanges {
  readonly #seen = new Set<string>();

  /** Adds the changes of a plan. If they are too many to be kept, they count as not seen. */
  add({ kept }: ChangeTally): void {
    for (const { kind, path } of kept ?? []) this.#seen.add(`${kind} ${path}`);
  }

  /** Yields the deletions and overwritten values of a plan that nobody has agreed to, and its pauses. */
  *beyond(changes: Iterable<Change>): Generator<Change, undefined> {
    for (const change of changes) if (change.kind === "pause" || !this.#has(change)) yield change;
  }

  #has({ kind, path }: Change): boolean {
    if (kind === "set" || kind === "acl")
      return [kind, "create", "delete"].some((seen) => this.#seen.has(`${seen} ${path}`));
    if (kind !== "delete") return true;
    // A znode that has to go takes along what clients create below it.
    for (let above = path; above !== "/"; above = parentPath(above))
      if (this.#seen.has(`delete ${above}`)) return true;
    return false;
  }
}
