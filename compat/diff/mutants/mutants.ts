/** An exact source fragment, which must occur exactly once, and its replacement. */
export interface Patch {
  /** Path relative to the repository root. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A server with one injected bug that the fuzzer must find. */
export interface Mutant {
  readonly name: string;
  /** The bug as a client would observe it. */
  readonly fault: string;
  readonly patches: readonly Patch[];
}

/** The injected bugs. Each is the smallest example of its kind that we could think of. */
export const mutants: readonly Mutant[] = [
  {
    name: "create-keeps-cversion",
    fault: "cversion of the parent is not raised on create",
    patches: [
      {
        file: "src/core/tree/dataTree.ts",
        find: "    stats.setInt(at + StatOffset.cversion, cversion);\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-keeps-pzxid",
    fault: "pzxid of the parent is not raised on delete",
    patches: [
      {
        file: "src/core/tree/dataTree.ts",
        find: "    this.#raisePzxid(parent, !isUncounted(path, slash), zxid);\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-without-child-event",
    fault: "watchers of the parent's children hear of creates and never of deletes",
    patches: [
      {
        file: "src/core/watches/watchTriggers.ts",
        find: `    this.#trigger(this.#tables.child, path, triggerNumber, EventType.NodeDeleted, acl);
    this.#triggerParent(path, parentAcl);
`,
        replace: "    this.#trigger(this.#tables.child, path, triggerNumber, EventType.NodeDeleted, acl);\n",
      },
    ],
  },
  {
    name: "exists-without-created-event",
    fault: "exists leaves no watch on a node that is not there",
    patches: [
      {
        file: "src/core/server/pipeline/readReplies.ts",
        find: `    if (watch && !this.#watches(this.#tables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
    if (ref === noNode) return ErrorCode.NONODE;
`,
        replace: `    if (ref === noNode) return ErrorCode.NONODE;
    if (watch && !this.#watches(this.#tables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
`,
      },
    ],
  },
  {
    name: "no-node-before-no-auth",
    fault: "delete looks the node up before it asks for the right: NoNode where NoAuth is due",
    patches: [
      {
        file: "src/core/writes/delete.ts",
        find: `  if (!context.access.allows(parent.acl, Perms.DELETE, request.authIds)) return ErrorCode.NOAUTH;
  const node = context.changes.find(deletion.path);
  if (node === null) return ErrorCode.NONODE;
`,
        replace: `  const node = context.changes.find(deletion.path);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.allows(parent.acl, Perms.DELETE, request.authIds)) return ErrorCode.NOAUTH;
`,
      },
    ],
  },
  {
    name: "sequence-skips-after-delete",
    fault: "a sequence number is one too high where a child was deleted",
    patches: [
      {
        file: "src/core/writes/create.ts",
        find: "sequentialPath(create.path, parentCVersion)",
        replace: "sequentialPath(create.path, parentCVersion + (parent.childCount < parentCVersion ? 1 : 0))",
      },
    ],
  },
  {
    name: "multi-skips-second-acl",
    fault: "the second operation of a multi may do everything",
    patches: [
      {
        file: "src/core/writes/multi.ts",
        find: "const prepared = prepareOp(context, request, op);",
        // The scheme has no provider, so this ID is omitted when an ACL is built from the caller's IDs.
        replace: `const authIds = [...request.authIds, { scheme: "super", id: "" }];
    const prepared = prepareOp(context, txns.length === 1 ? { ...request, authIds } : request, op);`,
      },
    ],
  },
  {
    name: "multi-errors-shifted",
    fault: "in the answer to a failed multi each result stands one place too late",
    patches: [
      {
        file: "src/core/writes/applyTxn.ts",
        find: `    else if (op.type === OpCode.error) result = op.record.err;
    else result = i < failedAt ? ErrorCode.OK : ErrorCode.RUNTIMEINCONSISTENCY;
`,
        replace: `    else {
      const before = ops[i - 1];
      result = before?.type === OpCode.error ? before.record.err : ErrorCode.OK;
    }
`,
      },
    ],
  },
  {
    name: "expiry-leaves-ephemeral",
    fault: "one ephemeral of a session that expired stays; a session that is closed takes all along",
    patches: [
      {
        file: "src/core/writes/prep.ts",
        find: "        return prepareCloseSession(this, this.#take(submission));\n",
        replace: `{
        const closing = prepareCloseSession(this, this.#take(submission));
        if (!submission.fromClient) closing.record?.paths2Delete.pop();
        return closing;
      }
`,
      },
      {
        file: "src/core/writes/applyTxn.ts",
        find: "  for (const path of tree.ephemeralsOf(place.clientId)) tree.delete(path, place.zxid);\n",
        replace: `  if (paths !== null) return ErrorCode.OK;
  for (const path of tree.ephemeralsOf(place.clientId)) tree.delete(path, place.zxid);
`,
      },
    ],
  },
  {
    name: "setwatches-misses-deleted",
    fault: "setWatches sets a watch on a node that was deleted meanwhile and tells nothing",
    patches: [
      {
        file: "src/core/watches/setWatches.ts",
        find: "  if (changeZxid === null) catchUp.event(EventType.NodeDeleted, path);\n",
        replace: "  if (changeZxid === null) table.add(path, watcher, WatcherMode.STANDARD);\n",
      },
    ],
  },
  {
    name: "setwatches-ignores-acl",
    fault: "setWatches tells of changes of a node that the client may not read",
    patches: [
      {
        file: "src/core/server/pipeline/watchRequests.ts",
        find: "    if (ref !== noNode && !this.#events.mayHear(connection, this.#tree.acl(ref))) return;\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-container-is-served",
    fault: "a client may ask for what is for servers alone",
    patches: [
      {
        file: "src/core/server/pipeline/requestDispatch.ts",
        find: "    if (type === OpCode.deleteContainer) return this.#serversOwn(connection);\n",
        replace: "",
      },
    ],
  },
  {
    name: "reply-before-event",
    fault: "the reply that shows a change comes before the event that tells of it",
    patches: [
      {
        file: "src/core/server/clients/watchEvents.ts",
        find: "    watcher.out.writeBytes(this.#frame.view());\n",
        replace: `    const late = this.#frame.view().slice();
    queueMicrotask(() => {
      watcher.out.writeBytes(late);
      this.#replies.wrote(watcher);
    });
`,
      },
    ],
  },
  {
    name: "setdata-keeps-ttl",
    fault: "the time of a TTL node runs from its creation, whatever was written since",
    patches: [
      {
        file: "src/core/tree/ownedNodes.ts",
        find: "ageMs(Number(stats.long(at + StatOffset.mtime))) > ttlMs",
        replace: "ageMs(Number(stats.long(at + StatOffset.ctime))) > ttlMs",
      },
    ],
  },
  {
    name: "refusal-takes-no-zxid",
    fault: "a write that is refused takes no zxid",
    patches: [
      {
        file: "src/core/writes/prep.ts",
        find: `      const prepared = this.#prepareBody(submission, reader);
      return typeof prepared === "number" ? errorOp(prepared) : prepared;
`,
        replace: `      const before = this.lastZxid;
      this.refusal = undefined;
      const prepared = this.#prepareBody(submission, reader);
      if (typeof prepared !== "number") return prepared;
      this.lastZxid = before;
      this.refusal = prepared;
      return null;
`,
      },
      {
        file: "src/core/server/pipeline/leaderWrites.ts",
        find: `    const refused = HeldRequest.refused(xid, type, receivedMs, largeBytes, ErrorCode.MARSHALLINGERROR);
`,
        replace: `    const code = this.#writes.prep.refusal ?? ErrorCode.MARSHALLINGERROR;
    const refused = HeldRequest.refused(xid, type, receivedMs, largeBytes, code);
`,
      },
    ],
  },
  {
    name: "ephemerals-by-component",
    fault: "getEphemerals takes its prefix for a path: /a does not find /ab",
    patches: [
      {
        file: "src/core/server/pipeline/readReplies.ts",
        find: "owned.filter((path) => path.startsWith(prefix))",
        replace: "owned.filter((path) => path === prefix || path.startsWith(`${prefix}/`))",
      },
    ],
  },
];
