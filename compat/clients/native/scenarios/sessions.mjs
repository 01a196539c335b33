import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants as zk, waitForEvent, withTimeout } from "../clients.mjs";
import { Server } from "../server.mjs";

export const sessions = {
  async "sessions.ephemerals"({ server, clients, root }) {
    const [owner, otherClient] = [await clients.openWithRoot(server, root), await clients.open(server)];
    await owner.create(`${root}/here`, "", zk.ZOO_EPHEMERAL);
    let onEvent;
    const deletion = withTimeout(
      new Promise((resolve) => (onEvent = resolve)),
      "the deletion of the ephemeral node",
    );
    await otherClient.w_exists(`${root}/here`, onEvent);
    await clients.close(owner);
    assert.equal(await deletion, zk.ZOO_DELETED_EVENT);
  },

  async "sessions.close"({ server, clients, root }) {
    const client = await clients.openWithRoot(server, root);
    const { client_id, client_password } = client;
    await clients.close(client);
    const newClient = await clients.open(server);
    assert.notEqual(newClient.client_id, client_id);
    assert.equal(client_password.length, newClient.client_password.length);
  },

  // A second client takes over the session of a killed process, including its ephemeral znodes.
  async "sessions.takeover"({ server, clients, root }) {
    await clients.openWithRoot(server, root);
    const session = await createAbandonedSession(server, root, 20_000);
    const resumedClient = await clients.open(server, session);
    assert.equal(resumedClient.client_id, session.client_id);
    assert.ok(await resumedClient.pathExists(`${root}/mine`, false));
    await clients.close(resumedClient);
    const verifier = await clients.open(server);
    assert.equal(await verifier.pathExists(`${root}/mine`, false), false);
  },

  async "sessions.expiry"({ server, clients, root }) {
    const watcher = await clients.openWithRoot(server, root);
    const session = await createAbandonedSession(server, root, 2000);
    let onEvent;
    const deletion = withTimeout(new Promise((resolve) => (onEvent = resolve)), "the session to expire");
    if (await watcher.pathExists(`${root}/mine`, false)) {
      await watcher.w_exists(`${root}/mine`, onEvent).catch(() => onEvent(zk.ZOO_DELETED_EVENT));
      assert.equal(await deletion, zk.ZOO_DELETED_EVENT);
    }
    await assert.rejects(clients.open(server, session), "the expired session was resumed");
  },

  async "sessions.reconnect-restart"({ clients, root }) {
    const server = await Server.start();
    try {
      const client = await clients.openWithRoot(server, root, { timeout: 10_000 });
      await client.create(`${root}/mine`, "", zk.ZOO_EPHEMERAL);
      const { client_id } = client;
      let onEvent;
      const event = withTimeout(
        new Promise((resolve) => (onEvent = resolve)),
        "the event of the watch set before the restart",
      );
      // The library also notifies every watcher of disconnects and reconnects.
      await client.w_get(root, (type) => type !== zk.ZOO_SESSION_EVENT && onEvent(type));
      const connecting = waitForEvent(client, "connecting");
      await server.kill();
      await connecting;
      const connected = waitForEvent(client, "connect");
      await server.launch();
      await connected;
      assert.equal(client.client_id, client_id);
      assert.ok(await client.pathExists(`${root}/mine`, false));
      await client.set(root, "new", -1);
      assert.equal(await event, zk.ZOO_CHANGED_EVENT);
      await clients.close(client);
    } finally {
      await server.remove();
    }
  },

  async "clients.many"({ server, clients, root }) {
    await clients.openWithRoot(server, root);
    const allClients = await Promise.all(Array.from({ length: 50 }, () => clients.open(server)));
    await Promise.all(
      allClients.map(async (client, i) => {
        const path = await client.create(`${root}/c-`, "", zk.ZOO_EPHEMERAL_SEQUENTIAL);
        for (let round = 0; round < 10; round++) {
          await client.set(path, `${i} ${round}`, round);
          assert.equal((await client.get(path, false))[1].toString(), `${i} ${round}`);
        }
      }),
    );
    assert.equal((await allClients[0].get_children(root, false)).length, 50);
  },
};

/**
 * Opens a session and creates an ephemeral znode in a child process, then kills the process so that the
 * session stops pinging.
 */
async function createAbandonedSession(server, root, timeout) {
  const program = `
    import { Clients, constants } from ${JSON.stringify(new URL("../clients.mjs", import.meta.url).href)};
    const clients = new Clients();
    const client = await clients.open({ address: process.argv[1] }, { timeout: ${timeout} });
    await client.create(process.argv[2] + "/mine", "", constants.ZOO_EPHEMERAL);
    process.stdout.write(JSON.stringify([client.client_id, client.client_password]) + "\\n");
  `;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program, server.address, root], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = await withTimeout(once(child.stdout, "data"), "the child process's session");
  const exited = once(child, "exit");
  child.kill("SIGKILL");
  await exited;
  const [client_id, client_password] = JSON.parse(line.toString());
  return { client_id, client_password };
}
