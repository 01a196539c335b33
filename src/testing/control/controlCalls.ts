import { ZabraError } from "../../core/zabraError.ts";
import { sharedBySpaces } from "../cluster/faultForm.ts";
import type { FaultOrder, TestActs } from "../testActs.ts";
import type { CutOptions, TestServer, TestServerMember } from "../testServer.ts";
import type { TestSpace } from "../testSpace.ts";
import type { TreeForm } from "../znodes/treeForm.ts";

/** The inputs of a control API request. */
interface Asked {
  /** The value of the `<id>` path parameter, or "" if there is none. */
  readonly id: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** An endpoint of the control API. */
export interface ControlCall<Target = TestServer> {
  readonly method: string;
  /** The path pattern, with `<id>` as the placeholder for the path parameter. */
  readonly path: string;
  /** An example path and query string, for error messages. */
  readonly example: string;
  /** Names of the accepted query parameters. */
  readonly parameters: readonly string[];
  /** An example request body. If absent, the endpoint accepts no body. */
  readonly body?: string;
  /** Handles the request and returns the response body. A result of undefined is sent as `{}`. */
  readonly run: (target: Target, asked: Asked) => unknown;
}

/** Endpoints that are also available for each space, under `/spaces/<id>`. */
const actCalls: readonly ControlCall<TestActs>[] = [
  call("GET /sessions", (acts) => acts.sessions()),
  call("GET /sessions/<id>", (acts, { id }) => acts.sessions(id)),
  call("POST /sessions/<id>/expire", (acts, { id }) => acts.expire(id)),
  call("POST /sessions/<id>/disconnect", (acts, { id }) => acts.disconnect(id)),
  call(
    "POST /faults",
    async (acts, { body }) => ({ id: (await acts.fault(body as FaultOrder)).id }),
    '{"do":"lose-reply","on":{"op":"create"}}',
  ),
  call("GET /faults", async (acts) =>
    (await acts.faults()).map(({ id, fault, hits }) => ({ id, ...fault, hits })),
  ),
  call("DELETE /faults", (acts) => acts.liftFault()),
  call("DELETE /faults/<id>", (acts, { id }) => acts.liftFault(id)),
  call("GET /tree?path=/", (acts, { query }) => acts.tree(query.get("path") ?? "/")),
  call(
    "PUT /tree",
    (acts, { body }) => acts.load(body as TreeForm),
    '{"/a":"text","/a/b":{"base64":"AAE="}}',
  ),
  call("POST /reset", (acts) => acts.reset()),
  call("POST /checkpoint", async (acts) => ({ id: await acts.checkpoint() })),
  call("POST /rollback/<id>", (acts, { id }) => acts.rollback(id)),
  call("GET /events?since=0", (acts, { query }) =>
    acts.events(wholeNumber(query.get("since") ?? "0", "since")),
  ),
];

const memberActs = ["stop", "start", "pause", "resume", "rejoin"] as const;

const serverCalls: readonly ControlCall[] = [
  call("POST /clock/advance?ms=30000", (server, { query }) =>
    server.advance(wholeNumber(query.get("ms"), "ms")),
  ),
  call("GET /servers", (server) =>
    server.servers.map(({ id, connectString, isServing, isLeader }) => ({
      id,
      connectString,
      serving: isServing,
      leader: isLeader,
    })),
  ),
  ...memberActs.map((act) =>
    call<TestServer>(`POST /servers/<id>/${act}`, (server, { id }) => memberIn(server, id)[act]()),
  ),
  call("POST /servers/<id>/isolate?silent=true", (server, { id, query }) =>
    memberIn(server, id).isolate(cutOptions(query)),
  ),
  call("POST /servers/<id>/cut?from=2&silent=true", (server, { id, query }) =>
    memberIn(server, id).cut(wholeNumber(query.get("from"), "from"), cutOptions(query)),
  ),
  call("POST /spaces", async (server) => spaceForm(await server.space())),
  call("GET /spaces", (server) => server.spaces.map(spaceForm)),
  call("DELETE /spaces/<id>", (server, { id }) => spaceIn(server, id).remove()),
];

function spaceForm({ id, connectString, root, control }: TestSpace): object {
  return { id, connectString, root, control };
}

function spaceIn({ spaces }: TestServer, id: string): TestSpace {
  const space = spaces.find((each) => each.id === id);
  if (space !== undefined) return space;
  throw new ZabraError(`there is no space ${id}`, "POST /spaces makes one", { code: "NOT_FOUND" });
}

function memberIn(server: TestServer, id: string): TestServerMember {
  return server.server(wholeNumber(id, "the server's id"));
}

function cutOptions(query: URLSearchParams): CutOptions {
  const silent = query.get("silent") ?? "false";
  if (silent === "true" || silent === "false") return { silent: silent === "true" };
  throw new ZabraError(`silent is ${JSON.stringify(silent)}`, "write true or false", { code: "BAD_REQUEST" });
}

/** @param example Method, path and query string, such as `GET /tree?path=/`. */
function call<Target>(example: string, run: ControlCall<Target>["run"], body?: string): ControlCall<Target> {
  const [method, path, query] = example.split(/[ ?]/);
  const parameters = [...new URLSearchParams(query).keys()];
  return { method, path, example: example.slice(method.length + 1), parameters, run, ...(body && { body }) };
}

function wholeNumber(text: string | null, name: string): number {
  if (text !== null && /^\d{1,15}$/.test(text)) return Number(text);
  throw new ZabraError(
    `${name} is ${text === null ? "missing" : JSON.stringify(text)}`,
    "write a whole number",
    { code: "BAD_REQUEST" },
  );
}

/** A matched endpoint and the value of its `<id>` path parameter. */
interface FoundCall<Target> {
  readonly call: ControlCall<Target>;
  readonly params: string;
}

/**
 * Finds an endpoint by method and path. If there is no match, throws a `ZabraError` that lists the available
 * endpoints.
 */
export function findCall(method: string, path: string): FoundCall<TestServer> {
  const [, space, below] = /^\/spaces\/([^/]+)(\/.+)$/.exec(path) ?? [];
  if (below === undefined) return findIn([...actCalls, ...serverCalls], method, path);
  if (below.startsWith("/clock")) throw sharedBySpaces("advance moves the clock");
  if (below.startsWith("/servers")) throw sharedBySpaces("this call is about the servers");
  const { call: own, params } = findIn(actCalls, method, below);
  return { call: { ...own, run: (server, asked) => own.run(spaceIn(server, space), asked) }, params };
}

function findIn<Target>(
  calls: readonly ControlCall<Target>[],
  method: string,
  path: string,
): FoundCall<Target> {
  const found = calls.flatMap((each) => {
    const id = idIn(each.path, path);
    return id === null ? [] : [{ call: each, params: id }];
  });
  const fitting = found.find((each) => each.call.method === method);
  if (fitting !== undefined) return fitting;
  const known = (list: readonly ControlCall<Target>[]): string =>
    list.map((each) => `${each.method} ${each.example}`).join(", ");
  if (found.length > 0)
    throw new ZabraError(
      `${path} does not take ${method}`,
      `write ${known(found.map((each) => each.call))}`,
      { code: "WRONG_METHOD" },
    );
  throw new ZabraError(`there is no ${path}`, `there are ${known(calls)}`, { code: "NOT_FOUND" });
}

/**
 * Matches a path against a pattern. Returns the value of `<id>`, "" if the pattern has no parameter, or null
 * if the path does not match.
 */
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
