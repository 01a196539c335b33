import { poll } from "../../../../test/harness/poll.ts";
import { Code, CreateFlags, RawClient, requests } from "../../../../test/harness/rawClient.ts";
import { withTimeoutFallback } from "../timeouts.ts";
import { isFailedMulti } from "./requests.ts";
import { Session, type Endpoint } from "./session.ts";

const createsPerMulti = 1000;
const parentPath = "/dead";

/** Creates ephemeral znodes in a new session, and drops the connection without closing the session. */
export async function abandonSession(
  { port }: Endpoint,
  timeoutMs: number,
  znodeCount: number,
): Promise<void> {
  const client = await RawClient.openSession(port, timeoutMs);
  await client.create(parentPath);
  const creates = Array.from({ length: znodeCount }, (_, i) =>
    requests.create(`${parentPath}/${i}`, "", CreateFlags.ephemeral),
  );
  while (creates.length > 0) {
    const { body } = await client.multi(creates.splice(0, createsPerMulti));
    if (isFailedMulti(body)) throw new Error("the ephemeral znodes were not created");
  }
  client.close();
}

/** Returns the time until the abandoned session's znodes are deleted, or undefined after `timeoutMs`. */
export async function measureExpiry(
  endpoints: readonly Endpoint[],
  timeoutMs: number,
): Promise<number | undefined> {
  const startMs = performance.now();
  // The workloads check the replies. This session only polls.
  const ignore = (): void => undefined;
  const openSession = (): Session =>
    new Session({ endpoints, shouldWaitForever: true, onViolation: ignore, onWritten: ignore });
  let session = openSession();
  const hasExpired = async (): Promise<boolean> => {
    if (session.hasEnded) session = openSession();
    const { err, body } = await session.send(requests.exists(parentPath));
    // numChildren precedes pzxid, which is the last field of the Stat.
    return err === Code.ok && body.readInt32BE(body.length - 12) === 0;
  };
  const expiry = poll(hasExpired, { timeoutMs, intervalMs: 500 }).then((result) =>
    result === undefined ? undefined : performance.now() - startMs,
  );
  return withTimeoutFallback(expiry, timeoutMs, undefined).finally(() => session.disconnect());
}
