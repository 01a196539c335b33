import { encodeCreateBody, encodeString, RawClient } from "../../../test/harness/rawClient.ts";

/**
 * Opcodes and error codes are redefined here so that this client shares no code with the server under test.
 */
const CREATE = 1;
const EXISTS = 3;
const GET_DATA = 4;
const CLOSE_SESSION = -11;
const NO_NODE = -101;
const REPLY_TIMEOUT_MS = 10_000;

/** A session that sends one request at a time, to put a server into a known state. */
export class SetupSession {
  readonly #client: RawClient;
  #xid = 0;

  private constructor(client: RawClient) {
    this.#client = client;
  }

  /** Opens a session with the given timeout in ms. */
  static async open(port: number, timeoutMs: number): Promise<SetupSession> {
    const client = await RawClient.open(port);
    const session = new SetupSession(client);
    if (!(await session.#waitForReply(client.connect(timeoutMs))))
      throw new Error("the server closed the connection");
    return session;
  }

  async create(path: string, flags: 0 | 1): Promise<void> {
    await this.#request(CREATE, encodeCreateBody(path, Buffer.from(path), flags));
  }

  async getData(path: string, shouldWatch: boolean): Promise<void> {
    await this.#request(GET_DATA, Buffer.concat([encodeString(path), Buffer.of(shouldWatch ? 1 : 0)]));
  }

  /** Sends an exists request. NoNode is not an error, so that callers can watch for a znode's creation. */
  async exists(path: string, shouldWatch: boolean): Promise<void> {
    await this.#request(EXISTS, Buffer.concat([encodeString(path), Buffer.of(shouldWatch ? 1 : 0)]), [
      0,
      NO_NODE,
    ]);
  }

  async close(): Promise<void> {
    await this.#request(CLOSE_SESSION, Buffer.alloc(0));
    this.#client.close();
  }

  async #request(type: number, body: Buffer, allowedErrors: readonly number[] = [0]): Promise<void> {
    const { err } = await this.#waitForReply(this.#client.request(++this.#xid, type, body));
    if (!allowedErrors.includes(err)) throw new Error(`request type ${type} failed with error ${err}`);
  }

  #waitForReply<T>(reply: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error("no reply within 10 s")), REPLY_TIMEOUT_MS);
      void reply.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  }
}
