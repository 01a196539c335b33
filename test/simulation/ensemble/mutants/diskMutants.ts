import { changed, type Mutants, type PeerCalls } from "./mutant.ts";

/**
 * Withholds the transactions received during synchronization from the log until `flush` is called, and calls
 * `held` for each of them. Transactions that arrive after the server starts serving clients queue behind
 * them.
 */
function holdSync(
  effects: PeerCalls,
  held: (zxid: bigint, flush: () => void, isFirst: boolean) => void,
): Partial<PeerCalls> {
  const waiting: (() => void)[] = [];
  const flush = (): void => {
    for (const append of waiting.splice(0)) append();
  };
  let isServing = false;
  return {
    openDoor: (role, mode) => {
      isServing = true;
      return effects.openDoor(role, mode);
    },
    closeDoor: () => {
      isServing = false;
      effects.closeDoor();
    },
    append: (zxid, data) => {
      if (isServing && waiting.length === 0) return effects.append(zxid, data);
      waiting.push(() => effects.append(zxid, data));
      if (!isServing) held(zxid, flush, waiting.length === 1);
    },
  };
}

/** Mutants that persist incorrect state or acknowledge data before it is durable. */
export const diskMutants: Mutants = {
  "a proposal is acknowledged before it is on disk": {
    effects: (effects, { soon, logged }) => ({
      append: (zxid, data) => {
        effects.append(zxid, data);
        soon(() => logged(zxid));
      },
    }),
  },
  "epochs are not written": {
    effects: (_, { soon }) => ({ writeEpoch: (_which, _epoch, done) => soon(done) }),
  },
  "the accepted epoch is not written": {
    effects: (effects, { soon }) => ({
      writeEpoch: (which, epoch, done) =>
        which === "accepted" ? soon(done) : effects.writeEpoch(which, epoch, done),
    }),
  },
  "TRUNC is skipped": {
    effects: (_, { soon }) => ({ truncate: (_zxid, done) => soon(() => done(true)) }),
  },
  "TRUNC is one transaction too short": {
    effects: (effects) => ({ truncate: (zxid, done) => effects.truncate(zxid + 1n, done) }),
  },
  "TRUNC takes one transaction too many": {
    effects: (effects) => ({ truncate: (zxid, done) => effects.truncate(zxid - 1n, done) }),
  },
  "the leader's snapshot is not saved": {
    effects: (_, { soon }) => ({ saveSnapshot: (_zxid, done) => soon(done) }),
  },
  "proposals are dropped on their way to the log": {
    effects: (effects, { soon, logged }) => {
      let count = 0;
      return {
        append: (zxid, data) => {
          if (++count % 50 === 0) soon(() => logged(zxid));
          else effects.append(zxid, data);
        },
      };
    },
  },
  // ZOOKEEPER-4882: the server keeps running with its in-memory state.
  "a commit takes effect though its write has failed": {
    effects: (effects, { soon, logged }) => {
      let count = 0;
      let lostZxid: bigint | null = null;
      return {
        append: (zxid, data) => {
          if (lostZxid !== null || ++count % 50 === 0) lostZxid = zxid;
          else effects.append(zxid, data);
        },
        closeDoor: () => {
          const zxid = lostZxid;
          lostZxid = null;
          if (zxid !== null) soon(() => logged(zxid));
          effects.closeDoor();
        },
      };
    },
  },
  // ZOOKEEPER-2845: transactions still waiting to be logged when a role ends are dropped, but are applied
  // anyway.
  "a tree that is kept over an election is ahead of the log": {
    effects: (effects, { soon, logged }) => {
      const waiting: bigint[] = [];
      return {
        append: (zxid, data) => {
          waiting.push(zxid);
          soon(() => {
            if (waiting[0] !== zxid) return;
            waiting.shift();
            effects.append(zxid, data);
          }, 20);
        },
        closeDoor: () => {
          const last = waiting.splice(0).at(-1);
          if (last !== undefined) soon(() => logged(last));
          effects.closeDoor();
        },
      };
    },
  },
  // ZOOKEEPER-3911, ZOOKEEPER-4646, ZOOKEEPER-4685 and ZOOKEEPER-4785.
  "a synchronised history is acknowledged before it is on disk": {
    kinds: ["leapfrog"],
    effects: (effects, { soon, logged }) =>
      holdSync(effects, (zxid, flush) => {
        soon(() => logged(zxid));
        soon(flush, 400);
      }),
  },
  // ZOOKEEPER-4643.
  "the current epoch is written before the history": {
    kinds: ["leapfrog"],
    effects: (effects, { soon, data }) =>
      holdSync(effects, (_, flush, isFirst) => {
        if (isFirst) effects.writeEpoch("current", data.epochs.accepted, () => soon(flush, 200));
      }),
  },
  "a cut is not made durable": {
    disk: (disk) =>
      changed(disk, {
        open: async (path, mode) => {
          const file = await disk.open(path, mode);
          let isCut = false;
          return {
            read: (target, length, position) => file.read(target, length, position),
            write: (bytes, position, done) => file.write(bytes, position, done),
            size: () => file.size(),
            close: () => file.close(),
            isSlow: false,
            datasync: (done) => (isCut ? queueMicrotask(() => done(null)) : file.datasync(done)),
            truncate: (length) => {
              isCut = true;
              return file.truncate(length);
            },
          };
        },
      }),
  },
  "folders are not made durable": {
    disk: (disk) => changed(disk, { syncDirectory: () => Promise.resolve() }),
  },
};
