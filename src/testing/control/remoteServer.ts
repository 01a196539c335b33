import { once } from "node:events";
import { request } from "node:http";
import { text } from "node:stream/consumers";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError, type ZabraErrorCode } from "../../util/zabraError.ts";
import { formatValue } from "../cluster/formatValue.ts";
import { parseSessionId } from "../cluster/sessionIds.ts";
import type { FaultHit, SessionId, SessionInfo } from "../cluster/types.ts";
import type { TestEvent } from "../events.ts";
import type { FaultSpec } from "../testOperations.ts";
import { getPartitionMode, type PartitionOptions, type TestServerMember } from "../testServer.ts";
import { parseTree, type TreeEntry, type TreeSpec } from "../znodes/treeFormat.ts";

/**
 * Sends a request to the control API. Resolves with the response body, or rejects with the returned error.
 */
type RequestSender = <Result = unknown>(method: string, path: string, body?: unknown) => Promise<Result>;

/** A fault injected into a server in another process. */
export interface RemoteFault {
  readonly id: string;
  /**
   * The requests that the fault has affected so far, fetched on each access. Empty after the fault is
   * cleared.
   */
  readonly hits: Promise<readonly FaultHit[]>;
  /** Clears the fault. */
  lift(): Promise<void>;
}

/**
 * Operations on a server or a space in another process. Each behaves like the `TestServer` method of the same
 * name.
 */
class RemoteOperations {
  /** The connect string for clients. */
  readonly connectString: string;
  /** URL of the HTTP control API. */
  readonly control: string;
  readonly #sendRequest: RequestSender;

  /** @internal */
  constructor(connectString: string, controlUrl: string, token: string | undefined) {
    this.connectString = connectString;
    this.control = controlUrl;
    this.#sendRequest = createRequestSender(controlUrl, token);
  }

  /**
   * Lists all sessions. If an ID is given, the list contains only that session, or is empty if the session
   * has ended.
   */
  async sessions(id: SessionId = "all"): Promise<readonly SessionInfo[]> {
    return this.#sendRequest("GET", getSessionPath(id));
  }

  /** Expires a session immediately, as if it had timed out. Pass `all` to expire every session. */
  async expire(id: SessionId): Promise<void> {
    await this.#sendRequest("POST", `${getSessionPath(id)}/expire`);
  }

  /** Closes a session's connection without ending the session. Pass `all` to disconnect every session. */
  async disconnect(id: SessionId): Promise<void> {
    await this.#sendRequest("POST", `${getSessionPath(id)}/disconnect`);
  }

  /** Injects a fault. If the fault is invalid, rejects with an Error that explains how to fix it. */
  async fault(definition: FaultSpec): Promise<RemoteFault> {
    const session = definition?.on?.session;
    const body =
      session === undefined
        ? definition
        : { ...definition, on: { ...definition.on, session: formatSessionId(session) } };
    const { id } = await this.#sendRequest<{ id: string }>("POST", "/faults", body);
    const findFault = async () => (await this.faults()).find((candidate) => candidate.id === id);
    return {
      id,
      get hits() {
        return findFault().then((match) => match?.hits ?? []);
      },
      lift: async () => {
        if ((await findFault()) !== undefined) await this.liftFault(id);
      },
    };
  }

  /** Lists the faults that have not been cleared, including those that have reached their `times` limit. */
  faults(): Promise<readonly (FaultSpec & { readonly id: string; readonly hits: readonly FaultHit[] })[]> {
    return this.#sendRequest("GET", "/faults");
  }

  /** Clears the fault with the given ID, or all faults if no ID is given. */
  async liftFault(id?: string): Promise<void> {
    await this.#sendRequest("DELETE", id === undefined ? "/faults" : `/faults/${encodeURIComponent(id)}`);
  }

  /** Reads the data and the ephemeral owner of every descendant of a path. */
  async tree(path = "/"): Promise<Record<string, TreeEntry>> {
    return this.#sendRequest("GET", `/tree?path=${encodeURIComponent(path)}`);
  }

  /**
   * Creates znodes with an open ACL, or updates their data if they exist. Also creates any missing parents.
   */
  async load(tree: TreeSpec): Promise<void> {
    // Validate before serializing, because JSON would turn a Map into an empty tree and drop undefined
    // values.
    parseTree(tree, "/anywhere");
    await this.#sendRequest("PUT", "/tree", tree);
  }

  /**
   * Resets the state for the next test by clearing all faults and deleting the znodes. Clients stay
   * connected.
   */
  async reset(): Promise<void> {
    await this.#sendRequest("POST", "/reset");
  }

  /** Saves the current znodes. Resolves with a checkpoint ID to pass to `rollback`. */
  async checkpoint(): Promise<string> {
    return (await this.#sendRequest<{ id: string }>("POST", "/checkpoint")).id;
  }

  /** Restores the paths, data and ACLs of a checkpoint, using ordinary transactions. */
  async rollback(id: string): Promise<void> {
    await this.#sendRequest("POST", `/rollback/${encodeURIComponent(id)}`);
  }

  /** Returns the events after event number `since`, in chronological order. */
  events(since = 0): Promise<TestEvent[]> {
    return this.#sendRequest("GET", `/events?since=${encodeURIComponent(since)}`);
  }

  /** Advances the virtual clock by `ms`. Rejects if called on a space. */
  async advance(ms: number): Promise<void> {
    await this.#sendRequest("POST", `/clock/advance?ms=${encodeURIComponent(ms)}`);
  }

  /**
   * Returns a handle for the server with the given ID. IDs start at 1. If this object came from `space()`,
   * all of the handle's methods reject.
   */
  server(
    id: number,
  ): Omit<TestServerMember, "connectString" | "isServing" | "state" | "isPartitionedFrom" | "isLeader"> {
    const postAction = async (action: string): Promise<void> =>
      void (await this.#sendRequest("POST", `/servers/${encodeURIComponent(id)}/${action}`));
    const formatSilentParam = (operation: string, options?: PartitionOptions): string =>
      `silent=${getPartitionMode(operation, options) === "silent"}`;
    return {
      id,
      stop: () => postAction("stop"),
      start: () => postAction("start"),
      pause: () => postAction("pause"),
      resume: () => postAction("resume"),
      isolate: async (options) => postAction(`isolate?${formatSilentParam("isolate", options)}`),
      cut: async (otherId, options) =>
        postAction(`cut?from=${encodeURIComponent(otherId)}&${formatSilentParam("cut", options)}`),
      rejoin: () => postAction("rejoin"),
    };
  }
}

/** A space as described by the control API. */
interface SpaceInfo {
  readonly id: string;
  readonly connectString: string;
  readonly root: string;
}

/** A space on a server in another process. Its operations affect only its own clients and znodes. */
export class RemoteSpace extends RemoteOperations {
  readonly id: string;
  /** The absolute path of the space's root znode, such as /space-1. */
  readonly root: string;
  readonly #sendRemoveRequest: () => Promise<unknown>;
  #removalPromise: Promise<unknown> | null = null;

  /** @internal */
  constructor({ id, connectString, root }: SpaceInfo, controlUrl: string, token: string | undefined) {
    super(connectString, `${controlUrl}/spaces/${id}`, token);
    this.id = id;
    this.root = root;
    this.#sendRemoveRequest = () => createRequestSender(controlUrl, token)("DELETE", `/spaces/${id}`);
  }

  /** Closes the space's ports, ends its sessions and deletes its root znode. Safe to call more than once. */
  async remove(): Promise<void> {
    await (this.#removalPromise ??= this.#sendRemoveRequest());
  }

  /** Supports `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}

/** An ensemble member as described by the control API. */
interface MemberInfo {
  readonly id: number;
  readonly connectString: string;
  readonly serving: boolean;
  readonly leader: boolean;
}

/** A test server in another process. The code that started the server is responsible for stopping it. */
export class RemoteServer extends RemoteOperations {
  readonly #token: string | undefined;

  /** @internal */
  constructor(connectString: string, controlUrl: string, token: string | undefined) {
    super(connectString, controlUrl, token);
    this.#token = token;
  }

  /** Creates a space: an isolated root znode, so that tests can run concurrently on this server. */
  async space(): Promise<RemoteSpace> {
    const spaceInfo = await createRequestSender(this.control, this.#token)<SpaceInfo>("POST", "/spaces");
    return new RemoteSpace(spaceInfo, this.control, this.#token);
  }

  /** Reports which servers are serving clients and which server is the leader. */
  servers(): Promise<readonly MemberInfo[]> {
    return createRequestSender(this.control, this.#token)("GET", "/servers");
  }
}

/** @internal Connects to a test server's control API. Resolves once the API has responded. */
export async function connectToControlApi(
  controlUrl: unknown,
  token: string | undefined,
): Promise<RemoteServer> {
  const [, url] = (typeof controlUrl === "string" && /^(http:\/\/[^/?#]+)\/?$/.exec(controlUrl)) || [];
  if (url === undefined || !URL.canParse(url))
    throw new TypeError(
      `invalid control URL: ${formatValue(controlUrl)}; pass the control property of a test server, such as ` +
        `"http://127.0.0.1:40002"`,
    );
  const members = await createRequestSender(url, token)<readonly MemberInfo[]>("GET", "/servers");
  return new RemoteServer(members.map(({ connectString }) => connectString).join(","), url, token);
}

function formatSessionId(id: SessionId): string {
  return typeof id === "string" ? id : formatHex(parseSessionId(id)[0]);
}

function getSessionPath(id: SessionId): string {
  return `/sessions/${encodeURIComponent(formatSessionId(id))}`;
}

const errorCodeByStatus: Readonly<Record<number, ZabraErrorCode | undefined>> = {
  400: "REFUSED",
  401: "NO_LOGIN",
  403: "FORBIDDEN",
  404: "NOT_FOUND",
  409: "CONFLICT",
};

/**
 * Returns a sender that opens a new connection per request, so no sockets stay open. Avoids `fetch`, because
 * tests often mock it.
 */
function createRequestSender(controlUrl: string, token: string | undefined): RequestSender {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return async (method, path, body) => {
    const payload = JSON.stringify(body);
    let status: number;
    let responseBody;
    try {
      const [response] = await once(
        request(controlUrl + path, { method, headers, agent: false }).end(payload),
        "response",
      );
      status = response.statusCode;
      responseBody = JSON.parse(await text(response));
    } catch (error) {
      const reason = `cannot reach a test server at ${controlUrl}: ${getErrorMessage(error)}`;
      throw new ZabraError(
        reason,
        "make sure that the server is started before the tests run and stopped only after they finish",
        {
          code: "FAILED",
          cause: error,
        },
      );
    }
    if (status === 200) return responseBody;
    const reason = String(responseBody?.error ?? `${controlUrl} responded with status ${status}`);
    throw new ZabraError(reason, "", { code: errorCodeByStatus[status] ?? "FAILED" });
  };
}
