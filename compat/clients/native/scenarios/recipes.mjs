import assert from "node:assert/strict";
import { constants as zk, withTimeout } from "../clients.mjs";

/** Waits until this client's znode is first in the queue. Each client watches only its predecessor. */
async function waitUntilFirst(client, root, nodePath) {
  for (;;) {
    const names = (await client.get_children(root, false)).sort();
    const position = names.indexOf(nodePath.slice(nodePath.lastIndexOf("/") + 1));
    if (position < 0) throw new Error(`${nodePath} was deleted`);
    if (position === 0) return;
    await withTimeout(
      new Promise((resolve) => {
        client.w_exists(`${root}/${names[position - 1]}`, resolve).catch(resolve);
      }),
      "the deletion of the predecessor",
    );
  }
}

export const recipes = {
  // Each lock holder increments a counter and stores its own sequence number as a fencing token. An
  // out-of-order holder would make the token decrease.
  async "use.lock"({ server, clients, root }) {
    const observer = await clients.openWithRoot(server, root);
    await observer.create(`${root}/queue`, "", 0);
    await observer.create(`${root}/resource`, "0 -1", 0);
    let holderCount = 0;
    const runWorker = async () => {
      const client = await clients.open(server);
      for (let round = 0; round < 5; round++) {
        const nodePath = await client.create(`${root}/queue/lock-`, "", zk.ZOO_EPHEMERAL_SEQUENTIAL);
        await waitUntilFirst(client, `${root}/queue`, nodePath);
        assert.equal(++holderCount, 1, "two clients hold the lock");
        const [stat, data] = await client.get(`${root}/resource`, false);
        const [count, lastToken] = data.toString().split(" ").map(Number);
        const fencingToken = Number(nodePath.slice(-10));
        assert.ok(fencingToken > lastToken, "the fencing token decreased");
        await client.set(`${root}/resource`, `${count + 1} ${fencingToken}`, stat.version);
        holderCount--;
        await client.delete_(nodePath, -1);
      }
    };
    await Promise.all(Array.from({ length: 6 }, runWorker));
    assert.equal((await observer.get(`${root}/resource`, false))[1].toString(), "30 29");
  },

  // One client writes while several clients watch and read. Each reader must see the versions in order and
  // reach the last version.
  async "use.config"({ server, clients, root }) {
    const writer = await clients.openWithRoot(server, root);
    await writer.create(`${root}/config`, "0", 0);
    const lastValue = 40;
    const runReader = async () => {
      const client = await clients.open(server);
      let previousValue = -1;
      for (;;) {
        let onEvent;
        const changeEvent = new Promise((resolve) => (onEvent = resolve));
        const [, data] = await client.w_get(`${root}/config`, onEvent);
        const currentValue = Number(data.toString());
        assert.ok(currentValue > previousValue, `read ${currentValue} after ${previousValue}`);
        previousValue = currentValue;
        if (currentValue === lastValue) return;
        await withTimeout(changeEvent, "the next change");
      }
    };
    const readers = Promise.all(Array.from({ length: 5 }, runReader));
    for (let value = 1; value <= lastValue; value++)
      await writer.set(`${root}/config`, String(value), value - 1);
    await readers;
  },

  // Candidates form a queue. When the leader leaves, the next candidate takes over, and no term has two
  // leaders.
  async "use.leader"({ server, clients, root }) {
    await clients.openWithRoot(server, root);
    const leaderPaths = [];
    let leaderCount = 0;
    const runCandidate = async (name) => {
      const client = await clients.open(server);
      const nodePath = await client.create(`${root}/c-`, name, zk.ZOO_EPHEMERAL_SEQUENTIAL);
      await waitUntilFirst(client, root, nodePath);
      assert.equal(++leaderCount, 1, "two leaders at the same time");
      leaderPaths.push(nodePath);
      // Stay leader for one round trip, so that a concurrent leader would be detected.
      await waitUntilFirst(client, root, nodePath);
      leaderCount--;
      await clients.close(client);
    };
    await Promise.all(["a", "b", "c", "d", "e"].map(runCandidate));
    assert.deepEqual(
      leaderPaths,
      [...leaderPaths].sort((a, b) => (a < b ? -1 : 1)),
    );
    assert.equal(new Set(leaderPaths).size, 5);
  },
};
