import assert from "node:assert/strict";
import { constants as zk, withTimeout } from "../clients.mjs";

/** Returns a watcher callback and a promise for its event. */
function createWatch(description) {
  let onEvent;
  const event = withTimeout(new Promise((resolve) => (onEvent = resolve)), description);
  return { event, set: (type, _state, path) => onEvent([type, path]) };
}

export const watches = {
  async "watches.data"({ server, clients, root }) {
    const [client, writer] = [await clients.openWithRoot(server, root), await clients.open(server)];
    await client.create(`${root}/a`, "", 0);
    const changeWatch = createWatch("the NodeDataChanged event");
    await client.w_get(`${root}/a`, changeWatch.set);
    await writer.set(`${root}/a`, "new", -1);
    assert.deepEqual(await changeWatch.event, [zk.ZOO_CHANGED_EVENT, `${root}/a`]);
    const deleteWatch = createWatch("the NodeDeleted event");
    await client.w_get(`${root}/a`, deleteWatch.set);
    await writer.delete_(`${root}/a`, -1);
    assert.deepEqual(await deleteWatch.event, [zk.ZOO_DELETED_EVENT, `${root}/a`]);
  },

  async "watches.exists"({ server, clients, root }) {
    const [client, writer] = [await clients.openWithRoot(server, root), await clients.open(server)];
    const creationWatch = createWatch("the NodeCreated event");
    await assert.rejects(client.w_exists(`${root}/a`, creationWatch.set));
    await writer.create(`${root}/a`, "", 0);
    assert.deepEqual(await creationWatch.event, [zk.ZOO_CREATED_EVENT, `${root}/a`]);
    const changeWatch = createWatch("the NodeDataChanged event");
    await client.w_exists(`${root}/a`, changeWatch.set);
    await writer.set(`${root}/a`, "new", -1);
    assert.deepEqual(await changeWatch.event, [zk.ZOO_CHANGED_EVENT, `${root}/a`]);
  },

  async "watches.children"({ server, clients, root }) {
    const [client, writer] = [await clients.openWithRoot(server, root), await clients.open(server)];
    const childAddedWatch = createWatch("the event for the new child");
    await client.w_get_children(root, childAddedWatch.set);
    await writer.create(`${root}/a`, "", 0);
    assert.deepEqual(await childAddedWatch.event, [zk.ZOO_CHILD_EVENT, root]);
    const childRemovedWatch = createWatch("the event for the deleted child");
    await client.w_get_children2(root, childRemovedWatch.set);
    await writer.delete_(`${root}/a`, -1);
    assert.deepEqual(await childRemovedWatch.event, [zk.ZOO_CHILD_EVENT, root]);
  },

  async "watches.order"({ server, clients, root }) {
    const [client, writer] = [await clients.openWithRoot(server, root), await clients.open(server)];
    for (let round = 1; round <= 30; round++) {
      const observations = [];
      await client.w_get(root, () => observations.push("event"));
      const newDataRead = new Promise((resolve, reject) => {
        const read = async () => {
          const [, data] = await client.get(root, false);
          if (data?.toString() !== String(round)) return read();
          observations.push("new data");
          return resolve();
        };
        read().catch(reject);
      });
      await writer.set(root, String(round), -1);
      await withTimeout(newDataRead, "the new data");
      assert.deepEqual(observations, ["event", "new data"]);
    }
  },
};
