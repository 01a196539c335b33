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
  readonly description: string;
  readonly patches: readonly Patch[];
}

/** The injected bugs. Each is a minimal example of a class of bugs. */
export const mutants: readonly Mutant[] = [
  {
    name: "create-keeps-cversion",
    description: "create does not increment the parent's cversion",
    patches: [
      {
        file: "src/core/tree/dataTree.ts",
        find: "    statBlock.setInt(offset + StatOffset.cversion, cversion);\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-keeps-pzxid",
    description: "delete does not update the parent's pzxid",
    patches: [
      {
        file: "src/core/tree/dataTree.ts",
        find: "    this.#advancePzxid(parent, !isExcludedFromDigest(path, slashIndex), zxid);\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-without-child-event",
    description: "child watches on the parent fire on create but not on delete",
    patches: [
      {
        file: "src/core/requests/watches/watchManager.ts",
        find: `    this.#trigger(this.#tables.child, path, triggerId, EventType.NodeDeleted, acl);
    this.#triggerParent(path, parentAcl);
`,
        replace: "    this.#trigger(this.#tables.child, path, triggerId, EventType.NodeDeleted, acl);\n",
      },
    ],
  },
  {
    name: "exists-without-created-event",
    description: "exists does not set a watch on a missing znode",
    patches: [
      {
        file: "src/core/requests/pipeline/readHandler.ts",
        find: `    if (watch && !this.#tryAddWatch(this.#watchTables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
    if (ref === noNode) return ErrorCode.NONODE;
`,
        replace: `    if (ref === noNode) return ErrorCode.NONODE;
    if (watch && !this.#tryAddWatch(this.#watchTables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
`,
      },
    ],
  },
  {
    name: "no-node-before-no-auth",
    description:
      "delete looks up the znode before checking permissions, and returns NoNode instead of NoAuth",
    patches: [
      {
        file: "src/core/requests/writes/prepareZnodeOps.ts",
        find: `  if (!context.access.isAllowed(parent.acl, Perms.DELETE, request.authIds)) return ErrorCode.NOAUTH;
  const node = context.changes.find(deleteRequest.path);
  if (node === null) return ErrorCode.NONODE;
`,
        replace: `  const node = context.changes.find(deleteRequest.path);
  if (node === null) return ErrorCode.NONODE;
  if (!context.access.isAllowed(parent.acl, Perms.DELETE, request.authIds)) return ErrorCode.NOAUTH;
`,
      },
    ],
  },
  {
    name: "sequence-skips-after-delete",
    description: "the sequence number is one too high after a child has been deleted",
    patches: [
      {
        file: "src/core/requests/writes/prepareZnodeOps.ts",
        find: "buildSequentialPath(createRequest.path, parentCVersion)",
        replace:
          "buildSequentialPath(createRequest.path, parentCVersion + (parent.childCount < parentCVersion ? 1 : 0))",
      },
    ],
  },
  {
    name: "multi-skips-second-acl",
    description: "the second operation of a multi bypasses ACL checks",
    patches: [
      {
        file: "src/core/requests/writes/prepareMulti.ts",
        find: "const result = prepareOp(context, request, op, isRestore);",
        // The `super` scheme has no auth provider, so this ID bypasses ACL checks but is not stored when an
        // `auth` ACL entry is expanded.
        replace: `const authIds = [...request.authIds, { scheme: "super", id: "" }];
    const result = prepareOp(context, txns.length === 1 ? { ...request, authIds } : request, op, isRestore);`,
      },
    ],
  },
  {
    name: "multi-errors-shifted",
    description: "each result in the response to a failed multi is shifted by one position",
    patches: [
      {
        file: "src/core/requests/writes/applyTxn.ts",
        find: `    else if (op.type === OpCode.error) result = op.record.err;
    else result = i < failedIndex ? ErrorCode.OK : ErrorCode.RUNTIMEINCONSISTENCY;
`,
        replace: `    else {
      const previous = ops[i - 1];
      result = previous?.type === OpCode.error ? previous.record.err : ErrorCode.OK;
    }
`,
      },
    ],
  },
  {
    name: "expiry-leaves-ephemeral",
    description:
      "session expiration leaves one ephemeral znode behind, although closeSession deletes all of them",
    patches: [
      {
        file: "src/core/requests/writes/prep.ts",
        find: "        return prepareCloseSession(this, this.#assignZxid(submission));\n",
        replace: `{
        const txn = prepareCloseSession(this, this.#assignZxid(submission));
        if (!submission.isFromClient) txn.record?.paths2Delete.pop();
        return txn;
      }
`,
      },
      {
        file: "src/core/requests/writes/applyTxn.ts",
        find: "  for (const path of tree.getEphemerals(context.clientId)) tree.delete(path, context.zxid);\n",
        replace: `  if (paths !== null) return ErrorCode.OK;
  for (const path of tree.getEphemerals(context.clientId)) tree.delete(path, context.zxid);
`,
      },
    ],
  },
  {
    name: "setwatches-misses-deleted",
    description: "setWatches registers a watch on a deleted znode instead of sending NodeDeleted",
    patches: [
      {
        file: "src/core/requests/pipeline/watchRequests.ts",
        find: "  if (changeZxid === null) deps.sendEvent(EventType.NodeDeleted, path);\n",
        replace: "  if (changeZxid === null) table.add(path, watcher, WatcherMode.STANDARD);\n",
      },
    ],
  },
  {
    name: "setwatches-ignores-acl",
    description: "setWatches sends events for a znode that the client is not allowed to read",
    patches: [
      {
        file: "src/core/requests/pipeline/watchRequests.ts",
        find: "    if (ref !== noNode && !this.#notifier.canNotify(connection, this.#tree.getAcl(ref))) return;\n",
        replace: "",
      },
    ],
  },
  {
    name: "delete-container-is-served",
    description: "the server accepts the internal deleteContainer request from a client",
    patches: [
      {
        file: "src/core/requests/pipeline/requestDispatcher.ts",
        find: "    if (type === OpCode.deleteContainer) return this.#rejectDeleteContainer(connection);\n",
        replace: "",
      },
    ],
  },
  {
    name: "reply-before-event",
    description: "a reply that reflects a change is sent before the watch event for that change",
    patches: [
      {
        file: "src/core/requests/clients/watchNotifier.ts",
        find: "    watcher.out.writeBytes(this.#frame.view());\n",
        replace: `    const delayedFrame = this.#frame.view().slice();
    queueMicrotask(() => {
      watcher.out.writeBytes(delayedFrame);
      this.#replies.scheduleFlush(watcher);
    });
`,
      },
    ],
  },
  {
    name: "setdata-keeps-ttl",
    description: "a TTL is measured from the znode's creation instead of its last modification",
    patches: [
      {
        file: "src/core/tree/ephemeralIndex.ts",
        find: "getAgeMs(Number(statBlock.getLong(offset + StatOffset.mtime))) > ttlMs",
        replace: "getAgeMs(Number(statBlock.getLong(offset + StatOffset.ctime))) > ttlMs",
      },
    ],
  },
  {
    name: "refusal-takes-no-zxid",
    description: "a rejected write does not consume a zxid",
    patches: [
      {
        file: "src/core/requests/writes/prep.ts",
        find: `      const result = this.#prepareBody(submission, reader);
      return typeof result === "number" ? createErrorOp(result) : result;
`,
        replace: `      const previousZxid = this.lastZxid;
      this.rejectionCode = undefined;
      const result = this.#prepareBody(submission, reader);
      if (typeof result !== "number") return result;
      this.lastZxid = previousZxid;
      this.rejectionCode = result;
      return null;
`,
      },
      {
        file: "src/core/requests/pipeline/leaderWriteHandler.ts",
        find: `      ErrorCode.MARSHALLINGERROR,
    );
    connection.enqueue(rejectedRequest);
`,
        replace: `      this.#writePath.prep.rejectionCode ?? ErrorCode.MARSHALLINGERROR,
    );
    connection.enqueue(rejectedRequest);
`,
      },
    ],
  },
  {
    name: "ephemerals-by-component",
    description: "getEphemerals treats its prefix as a path, so /a does not match /ab",
    patches: [
      {
        file: "src/core/requests/pipeline/readHandler.ts",
        find: "ephemerals.filter((path) => path.startsWith(prefix))",
        replace: "ephemerals.filter((path) => path === prefix || path.startsWith(`${prefix}/`))",
      },
    ],
  },
];
