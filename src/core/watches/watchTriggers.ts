import { EventType } from "../../../protocol/flags.ts";
import type { Watcher, WatchSink } from "./watcher.ts";
import type { WatchManager } from "./watchManager.ts";
import type { WatchTables } from "./watchTables.ts";

/** Fires the watch events for each change applied to the tree. `Acl` is the tree's ACL reference type. */
export class WatchTriggers<W extends Watcher, Acl> {
  readonly #tables: WatchTables<W>;
  readonly #sink: WatchSink<W, Acl>;

  constructor(tables: WatchTables<W>, sink: WatchSink<W, Acl>) {
    this.#tables = tables;
    this.#sink = sink;
  }

  /**
   * Fires the events for an applied create: NodeCreated to data watches on the path, then NodeChildrenChanged
   * to child watches on the parent (DataTree.createNode). `acl` is the new node's ACL, and `parentAcl` is the
   * parent's ACL.
   */
  created(path: string, acl: Acl, parentAcl: Acl): void {
    this.#trigger(this.#tables.data, path, this.#tables.nextTriggerNumber(), EventType.NodeCreated, acl);
    this.#triggerParent(path, parentAcl);
  }

  /**
   * Fires the events for an applied delete in the following order (DataTree.deleteNode). `acl` is the deleted
   * node's ACL.
   * - NodeDeleted to data watches on the path
   * - NodeDeleted to child watches on the path, except for connections that were just notified (their watches
   *   are still consumed)
   * - NodeChildrenChanged to child watches on the parent
   */
  deleted(path: string, acl: Acl, parentAcl: Acl): void {
    const triggerNumber = this.#tables.nextTriggerNumber();
    this.#trigger(this.#tables.data, path, triggerNumber, EventType.NodeDeleted, acl);
    this.#trigger(this.#tables.child, path, triggerNumber, EventType.NodeDeleted, acl);
    this.#triggerParent(path, parentAcl);
  }

  /** Fires NodeDataChanged to data watches on the path after a setData is applied (DataTree.setData). */
  dataChanged(path: string, acl: Acl): void {
    this.#trigger(this.#tables.data, path, this.#tables.nextTriggerNumber(), EventType.NodeDataChanged, acl);
  }

  #triggerParent(path: string, parentAcl: Acl): void {
    if (this.#tables.child.pathCount === 0) return;
    const slash = path.lastIndexOf("/");
    const parent = slash <= 0 ? "/" : path.slice(0, slash);
    this.#trigger(
      this.#tables.child,
      parent,
      this.#tables.nextTriggerNumber(),
      EventType.NodeChildrenChanged,
      parentAcl,
    );
  }

  #trigger(table: WatchManager<W>, path: string, triggerNumber: number, type: EventType, acl: Acl): void {
    if (table.pathCount === 0) return;
    const count = table.collect(path, triggerNumber, type, acl, this.#sink);
    if (count > 0) this.#sink.reached(type, count);
  }
}
