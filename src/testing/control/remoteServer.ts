import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { formatHex } from "../../../protocol/longs.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError, type ProblemCode } from "../../core/zabraError.ts";
import type { FaultHit, SessionId, SessionInfo } from "../cluster/engineTypes.ts";
import { readSessionId, shown } from "../cluster/faultForm.ts";
import type { FaultOrder } from "../testActs.ts";
import { partingOf, type CutOptions, type TestServerMember } from "../testServer.ts";
import type { TestEvent } from "../timeline.ts";
import { describedIn, type TreeEntry, type TreeForm } from "../znodes/treeForm.ts";

/**
 * Sends a request to the control API. Resolves with the response body, or rejects with the returned error.
 */
type Ask = <Answer = unknown>(method: string, path: string, body?: unknown) => Promise<Answer>;

/** A fault injected into a server in another process. */
export interface RemoteFault {
  readonly id: string;
  /**
   * Fetches the requests that the fault has affected so far: `await fault.hits`. Empty after the fault is
   * cleared.
   */
  readonly hits: Promise<readonly FaultHit[]>;
  lift(): Promise<void>;
}

/**
 * Operations on a server or a space in another process. Each behaves like the `TestServer` method of the same
 * name.
 */
class RemoteActs {
  /** The connect string for clients. */
  readonly connectString: string;
  /** URL of the HTTP control API. */
  readonly control: string;
  readonly #ask: Ask;

  /** @internal */
  constructor(connectString: string, control: string, token: string | undefined) {
    this.connectString = connectString;
    this.control = control;
    this.#ask = askAt(control, token);
  }

  /**
   * Lists all sessions. If an ID is given, the list contains only that session, or is empty if the session
   * has ended.
   */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    return this.#ask("GET", sessionPath(id));
  }

  /** Expires a session immediately, as if it had timed out. Pass `all` to expire every session. */
  async expire(id: SessionId): Promise<void> {
    await this.#ask("POST", `${sessionPath(id)}/expire`);
  }

  /** Closes a session's connection without ending the session. Pass `all` to disconnect every session. */
  async disconnect(id: SessionId): Promise<void> {
    await this.#ask("POST", `${sessionPath(id)}/disconnect`);
  }

  /** Injects a fault. If the fault is invalid, rejects with an Error that explains how to fix it. */
  async fault(order: FaultOrder): Promise<RemoteFault> {
    const session = order?.on?.session;
    const sent = session === undefined ? order : { ...order, on: { ...order.on, session: idText(session) } };
    const { id } = await this.#ask<{ id: string }>("POST", "/faults", sent);
    const find = async () => (await this.faults()).find((each) => each.id === id);
    return {
      id,
      get hits() {
        return find().then((found) => found?.hits ?? []);
      },
      lift: async () => {
        if ((await find()) !== undefined) await this.liftFault(id);
      },
    };
  }

  /** Lists the faults that have not been cleared, including exhausted ones. */
  faults(): Promise<readonly (FaultOrder & { readonly id: string; readonly hits: readonly FaultHit[] })[]> {
    return this.#ask("GET", "/faults");
  }

  /** Clears the fault with the given ID, or all faults if no ID is given. */
  async liftFault(id?: string): Promise<void> {
    await this.#ask("DELETE", id === undefined ? "/faults" : `/faults/${encodeURIComponent(id)}`);
  }

  /** Reads the data and the ephemeral owner of every znode under a path. */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#ask("GET", `/tree?path=${encodeURIComponent(path)}`);
  }

  /**
   * Creates znodes with an open ACL, or updates their data if they exist. Also creates any missing parents.
   */
  async load(tree: TreeForm): Promise<void> {
    // Validate before serializing, because JSON would turn a Map into an empty tree and drop undefined
    // values.
    describedIn(tree, "/anywhere");
    await this.#ask("PUT", "/tree", tree);
  }

  /**
   * Resets the state for the next test by clearing all faults and deleting the znodes. Clients stay
   * connected.
   */
  async reset(): Promise<void> {
    await this.#ask("POST", "/reset");
  }

  /** Saves the current znodes. Resolves with a checkpoint ID to pass to `rollback`. */
  async checkpoint(): Promise<string> {
    return (await this.#ask<{ id: string }>("POST", "/checkpoint")).id;
  }

  /** Restores the paths, data and ACLs of a checkpoint, using ordinary transactions. */
  async rollback(id: string): Promise<void> {
    await this.#ask("POST", `/rollback/${encodeURIComponent(id)}`);
  }

  /** Returns the events after event number `since`, in chronological order. */
  events(since = 0): Promise<TestEvent[]> {
    return this.#ask("GET", `/events?since=${encodeURIComponent(since)}`);
  }

  /** Advances the virtual clock by `ms`. Rejects if called on a space. */
  async advance(ms: number): Promise<void> {
    await this.#ask("POST", `/clock/advance?ms=${encodeURIComponent(ms)}`);
  }

  /** Returns the operations for one server. IDs start at 1. On a space, all of these operations reject. */
  server(
    id: number,
  ): Omit<TestServerMember, "connectString" | "isServing" | "state" | "isCutFrom" | "isLeader"> {
    const act = async (name: string): Promise<void> =>
      void (await this.#ask("POST", `/servers/${encodeURIComponent(id)}/${name}`));
    const silent = (name: string, options?: CutOptions): string =>
      `silent=${partingOf(name, options) === "silent"}`;
    return {
      id,
      stop: () => act("stop"),
      start: () => act("start"),
      pause: () => act("pause"),
      resume: () => act("resume"),
      isolate: async (options) => act(`isolate?${silent("isolate", options)}`),
      cut: async (other, options) => act(`cut?from=${encodeURIComponent(other)}&${silent("cut", options)}`),
      rejoin: () => act("rejoin"),
    };
  }
}

/** A space as described by the control API. */
interface SpaceForm {
  readonly id: string;
  readonly connectString: string;
  readonly root: string;
}

/** A space on a server in another process. Its operations affect only its own clients and znodes. */
export class RemoteSpace extends RemoteActs {
  readonly id: string;
  /** The absolute path of the space's root znode, such as /space-1. */
  readonly root: string;
  readonly #remove: () => Promise<unknown>;
  #removed: Promise<unknown> | null = null;

  /** @internal */
  constructor({ id, connectString, root }: SpaceForm, control: string, token: string | undefined) {
    super(connectString, `${control}/spaces/${id}`, token);
    this.id = id;
    this.root = root;
    this.#remove = () => askAt(control, token)("DELETE", `/spaces/${id}`);
  }

  /** Closes the space's ports, ends its sessions and deletes its root znode. Safe to call more than once. */
  async remove(): Promise<void> {
    await (this.#removed ??= this.#remove());
  }

  /** Supports `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}

/** An ensemble member as described by the control API. */
interface MemberForm {
  readonly id: number;
  readonly connectString: string;
  readonly serving: boolean;
  readonly leader: boolean;
}

/** A test server in another process. The code that started the server is responsible for stopping it. */
export class RemoteServer extends RemoteActs {
  readonly #token: string | undefined;

  /** @internal */
  constructor(connectString: string, control: string, token: string | undefined) {
    super(connectString, control, token);
    this.#token = token;
  }

  /**
   * Creates a space: an isolated root znode for tests that run concurrently with other tests on this server.
   */
  async space(): Promise<RemoteSpace> {
    const form = await askAt(this.control, this.#token)<SpaceForm>("POST", "/spaces");
    return new RemoteSpace(form, this.control, this.#token);
  }

  /** Reports which servers are serving clients and which server is the leader. */
  servers(): Promise<readonly MemberForm[]> {
    return askAt(this.control, this.#token)("GET", "/servers");
  }
}

/** @internal Resolves once the control API has responded. */
export async function reachServer(control: unknown, token: string | undefined): Promise<RemoteServer> {
  const [, url] = (typeof control === "string" && /^(http:\/\/[^/?#]+)\/?$/.exec(control)) || [];
  if (url === undefined || !URL.canParse(url))
    throw new TypeError(
      `the control is ${shown(control)}; write the control of a test server, such as "http://127.0.0.1:40002"`,
    );
  const members = await askAt(url, token)<readonly MemberForm[]>("GET", "/servers");
  return new RemoteServer(members.map(({ connectString }) => connectString).join(","), url, token);
}

function idText(id: SessionId): string {
  return typeof id === "string" ? id : formatHex(readSessionId(id)[0]);
}

function sessionPath(id: SessionId): string {
  return `/sessions/${encodeURIComponent(idText(id))}`;
}

const codeByStatus: Readonly<Record<number, ProblemCode | undefined>> = {
  400: "REFUSED",
  401: "NO_LOGIN",
  403: "FORBIDDEN",
  404: "NOT_FOUND",
  409: "CONFLICT",
};

/**
 * Each request uses a new connection, so no sockets stay open. Does not use `fetch`, because tests often mock
 * it.
 */
function askAt(control: string, token: string | undefined): Ask {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return async (method, path, body) => {
    const sent = JSON.stringify(body);
    let status: number;
    let answer;
    try {
      const [response] = await once(
        request(control + path, { method, headers, agent: false }).end(sent),
        "response",
      );
      status = response.statusCode;
      answer = JSON.parse(await text(response));
    } catch (error) {
      const reason = `no test server answers at ${control}: ${errorText(error)}`;
      throw new ZabraError(reason, "start it before the tests, and stop it after them", {
        code: "FAILED",
        cause: error,
      });
    }
    if (status === 200) return answer;
    const reason = String(answer?.error ?? `${control} answers with status ${status}`);
    throw new ZabraError(reason, "", { code: codeByStatus[status] ?? "FAILED" });
  };
}
