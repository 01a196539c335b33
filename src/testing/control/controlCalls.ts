import type { CutOptions, FaultOrder, TestServer, TestServerMember } from "../testServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { TreeForm } from "../znodes/treeForm.ts";

/** What a call has brought. */
interface Asked {
  /** What stands for `<id>` in the path, or "". */
  readonly id: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** One call of the control. */
export interface ControlCall {
  readonly method: string;
  /** Its path, with `<id>` for a part that differs. */
  readonly path: string;
  /** As somebody would write it. */
  readonly example: string;
  /** Names of its parameters. */
  readonly parameters: readonly string[];
  /** An example of its body. Without one it takes none. */
  readonly body?: string;
  /** What it answers; `{}` for undefined. */
  run(server: TestServer, asked: Asked): unknown;
}

const memberActs = ["stop", "start", "pause", "resume", "rejoin"] as const;

const calls: readonly ControlCall[] = [
  call("GET /sessions", (server) => server.sessions()),
  call("POST /sessions/<id>/expire", (server, { id }) => server.expire(id)),
  call("POST /sessions/<id>/disconnect", (server, { id }) => server.disconnect(id)),
  {
    ...call("POST /faults", async (server, { body }) => ({
      id: (await server.fault(body as FaultOrder)).id,
    })),
    body: '{"do":"lose-reply","on":{"op":"create"}}',
  },
  call("GET /faults", async (server) =>
    (await server.faults()).map(({ id, fault, hits }) => ({ id, ...fault, hits })),
  ),
  call("DELETE /faults", (server) => server.liftFault()),
  call("DELETE /faults/<id>", (server, { id }) => server.liftFault(id)),
  call("GET /tree?path=/", (server, { query }) => server.tree(query.get("path") ?? "/")),
  {
    ...call("PUT /tree", (server, { body }) => server.load(body as TreeForm)),
    body: '{"/a":"text","/a/b":{"base64":"AAE="}}',
  },
  call("POST /reset", (server) => server.reset()),
  call("POST /checkpoint", async (server) => ({ id: await server.checkpoint() })),
  call("POST /rollback/<id>", (server, { id }) => server.rollback(id)),
  call("POST /clock/advance?ms=30000", (server, { query }) => server.advance(wholeNumber(query.get("ms"), "ms"))),
  call("GET /events?since=0", (server, { query }) => server.events(wholeNumber(query.get("since") ?? "0", "since"))),
  call("GET /servers", (server) =>
    server.servers.map(({ id, connectString, isServing, isLeader }) => ({
      id,
      connectString,
      serving: isServing,
      leader: isLeader,
    })),
  ),
  ...memberActs.map((act) => call(`POST /servers/<id>/${act}`, (server, { id }) => memberIn(server, id)[act]())),
  call("POST /servers/<id>/isolate?silent=true", (server, { id, query }) =>
    memberIn(server, id).isolate(cutOptions(query)),
  ),
  call("POST /servers/<id>/cut?from=2&silent=true", (server, { id, query }) =>
    memberIn(server, id).cut(wholeNumber(query.get("from"), "from"), cutOptions(query)),
  ),
];

function memberIn(server: TestServer, id: string): TestServerMember {
  return server.server(wholeNumber(id, "the server's id"));
}

function cutOptions(query: URLSearchParams): CutOptions {
  const silent = query.get("silent") ?? "false";
  if (silent === "true" || silent === "false") return { silent: silent === "true" };
  throw new ZabraError(`silent is ${JSON.stringify(silent)}`, "write true or false", { code: "BAD_REQUEST" });
}

/** @param example Method, path and parameter, such as `GET /tree?path=/`. */
function call(example: string, run: ControlCall["run"]): ControlCall {
  const [method, path, query] = example.split(/[ ?]/);
  const parameters = [...new URLSearchParams(query).keys()];
  return { method, path, example: example.slice(method.length + 1), parameters, run };
}

function wholeNumber(text: string | null, name: string): number {
  if (text !== null && /^\d{1,15}$/.test(text)) return Number(text);
  throw new ZabraError(
    `${name} is ${text === null ? "missing" : JSON.stringify(text)}`,
    "write a whole number",
    { code: "BAD_REQUEST" },
  );
}

/** Finds a call by its method and path. Throws a `ZabraError` that names the calls there are. */
export function findCall(
  method: string,
  path: string,
): { readonly call: ControlCall; readonly params: string } {
  const found = calls.flatMap((each) => {
    const id = idIn(each.path, path);
    return id === null ? [] : [{ call: each, params: id }];
  });
  const fitting = found.find((each) => each.call.method === method);
  if (fitting !== undefined) return fitting;
  const known = (list: readonly ControlCall[]): string =>
    list.map((each) => `${each.method} ${each.example}`).join(", ");
  if (found.length > 0)
    throw new ZabraError(
      `${path} does not take ${method}`,
      `write ${known(found.map((each) => each.call))}`,
      { code: "WRONG_METHOD" },
    );
  throw new ZabraError(`there is no ${path}`, `there are ${known(calls)}`, { code: "NOT_FOUND" });
}

/** Returns the part of a path that stands for `<id>`, "" if there is none, or null for another path. */
function idIn(pattern: string, path: string): string | null {
  const parts = path.replace(/(.)\/$/, "$1").split("/");
  const wanted = pattern.split("/");
  if (parts.length !== wanted.length) return null;
  if (!wanted.every((part, index) => part === "<id>" || part === parts[index])) return null;
  const id = parts[wanted.indexOf("<id>")] ?? "";
  try {
    return decodeURIComponent(id);
  } catch {
    return id;
  }
}
