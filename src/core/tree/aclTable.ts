import type { JuteWriter } from "../../../protocol/jute/writer.ts";
import { AclList, type ACL } from "../../../protocol/records/client.ts";
import { assert } from "../../util/assert.ts";
import { LargeMap } from "../../util/largeCollections.ts";
import { isSameAcl } from "../auth/aclFormat.ts";

/**
 * ID of the open ACL, which grants all permissions to everyone. It is never stored in the table
 * (ReferenceCountedACLCache).
 */
export const openAclId = -1;

const openAcl: readonly ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

interface AclEntry {
  readonly id: number;
  readonly acl: readonly ACL[];
  readonly key: string;
  refCount: number;
}

/**
 * Stores each distinct ACL once, under a small numeric ID that znodes refer to. IDs are local to each server
 * and are stored in its snapshots. An ACL is deleted when no znode uses it anymore.
 */
export class AclTable {
  #entryById = new LargeMap<number, AclEntry>();
  #entryByKey = new LargeMap<string, AclEntry>();
  #lastId = 0;
  /** The most recently used ACL. A client typically uses the same ACL for most of its creates. */
  #lastUsedEntry: AclEntry | null = null;
  /** Number of ACL entries per digest ID. Null until `hasDigestId` first needs it. */
  #digestIdCounts: LargeMap<string, number> | null = null;

  get size(): number {
    return this.#entryById.size;
  }

  /** Returns whether `predicate` holds for every ACL with more references than the ignored ones. */
  isEvery(
    predicate: (acl: readonly ACL[]) => boolean,
    ignoredCountById: ReadonlyMap<number, number>,
  ): boolean {
    for (const { id, acl, refCount } of this.#entryById.values())
      if (refCount > (ignoredCountById.get(id) ?? 0) && !predicate(acl)) return false;
    return true;
  }

  hasDigestId(id: string): boolean {
    if (this.#digestIdCounts === null) {
      this.#digestIdCounts = new LargeMap();
      for (const { acl } of this.#entryById.values()) this.#updateDigestIdCounts(acl, 1);
    }
    return this.#digestIdCounts.has(id);
  }

  #updateDigestIdCounts(acl: readonly ACL[], delta: number): void {
    const counts = this.#digestIdCounts;
    if (counts === null) return;
    for (const {
      id: { scheme, id },
    } of acl) {
      if (scheme !== "digest" || id === null) continue;
      const count = (counts.get(id) ?? 0) + delta;
      if (count > 0) counts.set(id, count);
      else counts.delete(id);
    }
  }

  /** Returns the ACL's ID and increments its reference count. Null represents the open ACL. */
  acquire(acl: readonly ACL[] | null): number {
    if (acl === null) return openAclId;
    const lastUsedEntry = this.#lastUsedEntry;
    if (lastUsedEntry !== null && lastUsedEntry.refCount > 0 && isSameAcl(lastUsedEntry.acl, acl)) {
      lastUsedEntry.refCount++;
      return lastUsedEntry.id;
    }
    const key = toAclKey(acl);
    let entry = this.#entryByKey.get(key);
    if (entry === undefined) {
      entry = { id: ++this.#lastId, acl, key, refCount: 0 };
      this.#entryById.set(entry.id, entry);
      this.#entryByKey.set(key, entry);
      this.#updateDigestIdCounts(acl, 1);
    }
    entry.refCount++;
    this.#lastUsedEntry = entry;
    return entry.id;
  }

  /**
   * Adds a reference for a znode loaded from a snapshot. If the ID is not in the table, log replay will
   * replace the znode's ACL. The ID is still reserved, because it could otherwise be assigned to an unrelated
   * ACL, which would then apply to this znode.
   */
  addReference(id: number): void {
    if (id === openAclId) return;
    const entry = this.#entryById.get(id);
    if (entry !== undefined) entry.refCount++;
    else if (id > this.#lastId) this.#lastId = id;
  }

  release(id: number): void {
    if (id === openAclId) return;
    const entry = this.#entryById.get(id);
    if (entry === undefined) return;
    assert(entry.refCount > 0, "released an ACL with no references");
    entry.refCount--;
    if (entry.refCount > 0) return;
    this.#entryById.delete(id);
    this.#updateDigestIdCounts(entry.acl, -1);
    if (this.#entryByKey.get(entry.key) === entry) this.#entryByKey.delete(entry.key);
  }

  /**
   * Returns the ACL with the given ID. A fuzzy snapshot can contain a znode whose ACL is missing. That znode
   * denies all access until log replay sets its ACL.
   */
  get(id: number): readonly ACL[] {
    if (id === openAclId) return openAcl;
    const lastUsedEntry = this.#lastUsedEntry;
    if (lastUsedEntry !== null && lastUsedEntry.id === id && lastUsedEntry.refCount > 0)
      return lastUsedEntry.acl;
    return this.#entryById.get(id)?.acl ?? denyAllAcl;
  }

  load(id: number, acl: readonly ACL[] | null): void {
    const list = acl ?? [];
    const entry: AclEntry = { id, acl: list, key: toAclKey(list), refCount: 0 };
    this.#entryById.set(id, entry);
    this.#entryByKey.set(entry.key, entry);
    if (id > this.#lastId) this.#lastId = id;
  }

  /** Deletes unreferenced ACLs after a snapshot is loaded. */
  purgeUnused(): void {
    for (const entry of this.#entryById.values()) {
      if (entry.refCount > 0) continue;
      this.#entryById.delete(entry.id);
      if (this.#entryByKey.get(entry.key) === entry) this.#entryByKey.delete(entry.key);
    }
    this.#lastUsedEntry = null;
    this.#digestIdCounts = null;
  }

  clear(): void {
    this.#entryById.clear();
    this.#entryByKey.clear();
    this.#lastId = 0;
    this.#lastUsedEntry = null;
    this.#digestIdCounts = null;
  }

  /** Writes the ACL section of a snapshot: an int count, then a long id and a vector<ACL> for each entry. */
  write(writer: JuteWriter): void {
    writer.writeInt(this.#entryById.size);
    for (const entry of this.#entryById.values()) {
      writer.writeLong(BigInt(entry.id));
      AclList.write(writer, entry.acl.slice());
    }
  }
}

const denyAllAcl: readonly ACL[] = [{ perms: 0, id: { scheme: "world", id: "anyone" } }];

function toAclKey(acl: readonly ACL[]): string {
  return JSON.stringify(acl.map((entry) => [entry.perms, entry.id.scheme, entry.id.id]));
}
