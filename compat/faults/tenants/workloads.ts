// The requests that the clients send.
import { randomInt } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { createWaiter } from "../../../test/harness/poll.ts";
import type { TenantClient } from "./client.ts";
import { canRead, getSecretZnode, maxValueBytes, valueSizes, znodes, type Znode } from "./model.ts";
import { countBytesInTransit } from "./relay.ts";
import { getServerPort } from "./transports.ts";

export const waitFor = createWaiter({ timeoutMs: 60_000, intervalMs: 50 });

/** A stall counts only if the server's process holds at least this much output. */
const minQueuedBytes = 100_000;

function pick<T>(items: readonly T[]): T {
  return items[randomInt(items.length)];
}

/** Picks a znode that is the tenant's own in half of the cases, and that is usually small. */
function pickZnode({ options: { tenant } }: TenantClient): Znode {
  const sizes = valueSizes.slice(0, randomInt(100) === 0 ? undefined : pick([1, 2, 3, 5]));
  const size = pick(sizes);
  const isOwn = randomInt(2) === 0;
  return pick(znodes.filter(({ owner, sizeBytes }) => sizeBytes === size && isOwn === (owner === tenant)));
}

export async function connect(client: TenantClient): Promise<void> {
  await waitFor(`${client.name} connects`, () => client.connect());
}

/** Sends pipelined random requests, and reconnects if necessary. */
export async function sendRandomRequests(client: TenantClient): Promise<void> {
  await connect(client);
  const sendRequest = (): Promise<boolean> => {
    const znode = pickZnode(client);
    const shouldWatch = randomInt(2) === 0;
    const choice = randomInt(20);
    if (choice < 10) return client.getData(znode, shouldWatch);
    if (choice < 12) return client.exists(znode, shouldWatch);
    if (choice < 17) return client.setData(znode);
    if (choice < 18) return client.setAcl(znode);
    if (choice < 19) return client.sync();
    return client.multi([...new Set([getSecretZnode(client.options.tenant, valueSizes[0]), znode])]);
  };
  await Promise.all(Array.from({ length: randomInt(1, 5) }, sendRequest));
  // Unlimited load would starve the slow readers and a restarting member on a small machine.
  await sleep(randomInt(200));
}

/** Writes the tenant's largest znode and reads it back. */
export async function transferLargeValue(client: TenantClient): Promise<void> {
  const znode = getSecretZnode(client.options.tenant, maxValueBytes);
  await waitFor(
    `${client.name} writes and reads 1 MB`,
    async () => (await client.connect()) && (await client.setData(znode)) && client.getData(znode),
  );
}

/**
 * Makes all clients write the secret znode of each, one request at a time. On an otherwise idle ensemble,
 * these requests of equal size occupy the same offsets in every buffer, so a stale view of one request shows
 * the identity of the next. Random load almost never causes that.
 */
export async function sendEqualSizedWrites(clients: readonly TenantClient[]): Promise<void> {
  for (const owner of clients) {
    const znode = getSecretZnode(owner.options.tenant, valueSizes[0]);
    for (const client of clients)
      await waitFor(`${client.name} writes`, async () => (await client.connect()) && client.setData(znode));
  }
}

/**
 * Sends reads through the stalled relay until the server has queued output for the client. Returns the
 * replies, which arrive when the relay resumes, or null if the server has closed the connection.
 */
export async function fillOutputQueue(client: TenantClient): Promise<Promise<boolean>[] | null> {
  const { tenant } = client.options;
  const replies: Promise<boolean>[] = [];
  let replyBytes = 0;
  const read = async (maxBytes: number, count: number): Promise<void> => {
    const candidates = znodes.filter(({ sizeBytes }) => sizeBytes <= maxBytes && sizeBytes > maxBytes / 20);
    for (let i = 0; i < count; i++) {
      const znode = pick(candidates);
      replies.push(client.getData(znode, true));
      if (canRead(tenant, znode)) replyBytes += znode.sizeBytes;
      // Paced requests make the server write each reply separately, and so reuse its output buffer.
      await sleep(2);
    }
  };
  // The server stops processing requests at 1 MiB of output, so stay below that until the last request.
  for (;;) {
    await read(20_000, 15);
    const queuedBytes = await measureQueuedBytes(client, replyBytes);
    if (queuedBytes === null) return null;
    if (queuedBytes >= minQueuedBytes) break;
    if (replyBytes > 600_000)
      throw new Error(`not exercised: the server queues no output for ${client.name}`);
  }
  // From here on, every reply has to wait in the server.
  await read(1500, 20);
  await read(20_000, 10);
  replies.push(client.getData(getSecretZnode(tenant, pick(valueSizes.slice(-3)))));
  return replies;
}

/**
 * Waits until the server has produced all replies, and returns a lower bound for the bytes that it still
 * holds. Returns null if the server has closed the connection.
 */
function measureQueuedBytes(client: TenantClient, replyBytes: number): Promise<number | null> {
  const { member, transport } = client.options;
  const pattern = new RegExp(`:(\\d+)\\[.*sid=0x${client.sessionId.toString(16)},.*lcxid=(0x\\w+)`);
  return waitFor(`the server processes the requests of ${client.name}`, async () => {
    const match = pattern.exec(await sendFourLetterCommand(member.port, "cons", { timeoutMs: 60_000 }));
    if (match === null) return null;
    if (Number(match[2]) !== client.lastXid) return false;
    const bytesInTransit = countBytesInTransit(getServerPort(member, transport), Number(match[1]));
    return bytesInTransit !== undefined && replyBytes - bytesInTransit;
  });
}
