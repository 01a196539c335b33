import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { formatHex } from "../../../protocol/longs.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError, type ProblemCode } from "../../core/zabraError.ts";
import type { FaultHit, SessionId, SessionInfo } from "../engine/engineTypes.ts";
import { readSessionId, shown } from "../engine/faultForm.ts";
import type { FaultOrder } from "../testActs.ts";
import { partingOf, type CutOptions, type TestServerMember } from "../testServer.ts";
import type { TestEvent } from "../timeline.ts";
import { describedIn, type TreeEntry, type TreeForm } from "../znodes/treeForm.ts";

/** Calls the control. Resolves with its answer, or rejects with its refusal. */
type Ask = <Answer = unknown>(method: string, path: string, body?: unknown) => Promise<Answer>;

/** A fault on a server in another process. */
export interface RemoteFault {
  readonly id: string;
  /** Asks for the requests that it has struck so far: `await fault.hits`. Empty once it is lifted. */
  readonly hits: Promise<readonly FaultHit[]>;
  lift(): Promise<void>;
}

/** The acts of a server or a space in another process. Each does what that of `TestServer` does. */
class RemoteActs {
  /** For clients. */
  readonly connectString: string;
  /** URL of the control over HTTP. */
  readonly control: string;
  readonly #ask: Ask;

  /** @internal */
  constructor(connectString: string, control: string, token: string | undefined) {
    this.connectString = connectString;
    this.control = control;
    this.#ask = askAt(control, token);
  }

  /** Describes all sessions. With an id, the list has that session alone, or nothing once it has ended. */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    return this.#ask("GET", sessionPath(id));
  }

  /** Ends a session now, as after its timeout. `all` ends each. */
  async expire(id: SessionId): Promise<void> {
    await this.#ask("POST", `${sessionPath(id)}/expire`);
  }

  /** Cuts the connection of a session, which lives on. `all` cuts each. */
  async disconnect(id: SessionId): Promise<void> {
    await this.#ask("POST", `${sessionPath(id)}/disconnect`);
  }

  /** Adds a fault. Rejects with an Error that says what to write instead. */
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

  /** The faults that were not lifted, used-up ones too. */
  faults(): Promise<readonly (FaultOrder & { readonly id: string; readonly hits: readonly FaultHit[] })[]> {
    return this.#ask("GET", "/faults");
  }

  /** Lifts one fault, or all. */
  async liftFault(id?: string): Promise<void> {
    await this.#ask("DELETE", id === undefined ? "/faults" : `/faults/${encodeURIComponent(id)}`);
  }

  /** Reads data and owners of all znodes below a path. */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#ask("GET", `/tree?path=${encodeURIComponent(path)}`);
  }

  /** Creates znodes with an open ACL, or sets them, and creates the parents that are missing. */
  async load(tree: TreeForm): Promise<void> {
    // JSON would turn a Map into an empty tree, and leave out what is undefined.
    describedIn(tree, "/anywhere");
    await this.#ask("PUT", "/tree", tree);
  }

  /** Makes room for the next test: lifts the faults and deletes the znodes. Clients stay connected. */
  async reset(): Promise<void> {
    await this.#ask("POST", "/reset");
  }

  /** Keeps the present znodes. Resolves with the id that `rollback` takes. */
  async checkpoint(): Promise<string> {
    return (await this.#ask<{ id: string }>("POST", "/checkpoint")).id;
  }

  /** Brings names, data and ACLs back by ordinary transactions. */
  async rollback(id: string): Promise<void> {
    await this.#ask("POST", `/rollback/${encodeURIComponent(id)}`);
  }

  /** Returns what has happened, in its order, from the event after number `since`. */
  events(since = 0): Promise<TestEvent[]> {
    return this.#ask("GET", `/events?since=${encodeURIComponent(since)}`);
  }

  /** Lets `ms` pass on the virtual clock. A space refuses it. */
  async advance(ms: number): Promise<void> {
    await this.#ask("POST", `/clock/advance?ms=${encodeURIComponent(ms)}`);
  }

  /** Returns the acts of one of the servers. The first one has the id 1. A space refuses each of them. */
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

/** What the control says of a space. */
interface SpaceForm {
  readonly id: string;
  readonly connectString: string;
  readonly root: string;
}

/** A space on a server in another process. Its acts concern its own clients and znodes alone. */
export class RemoteSpace extends RemoteActs {
  readonly id: string;
  /** Its root on the whole server, such as /space-1. */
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

  /** Closes its ports, ends its sessions and deletes its root. May be called again. */
  async remove(): Promise<void> {
    await (this.#removed ??= this.#remove());
  }

  /** For `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}

/** What the control says of one of the servers. */
interface MemberForm {
  readonly id: number;
  readonly connectString: string;
  readonly serving: boolean;
  readonly leader: boolean;
}

/** A test server in another process. Whoever has started it stops it. */
export class RemoteServer extends RemoteActs {
  readonly #token: string | undefined;

  /** @internal */
  constructor(connectString: string, control: string, token: string | undefined) {
    super(connectString, control, token);
    this.#token = token;
  }

  /** Makes a space: a root of its own for tests that run beside others on this server. */
  async space(): Promise<RemoteSpace> {
    const form = await askAt(this.control, this.#token)<SpaceForm>("POST", "/spaces");
    return new RemoteSpace(form, this.control, this.#token);
  }

  /** Asks which servers serve, and which one leads. */
  servers(): Promise<readonly MemberForm[]> {
    return askAt(this.control, this.#token)("GET", "/servers");
  }
}

/** @internal Resolves once the control has answered. */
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

/** Each call has a connection of its own, so nothing stays open. It is no `fetch`, since tests mock that. */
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
