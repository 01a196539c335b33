import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { formatHex } from "../../../protocol/longs.ts";
import { errorText } from "../../core/thrown.ts";
import { httpStatusOf, ZabraError } from "../../core/zabraError.ts";
import type { TestServer } from "../testServer.ts";
import { findCall } from "./controlCalls.ts";
import { checkCaller } from "./controlGate.ts";

/** Longest body: a tree of some million znodes. */
const bodyBytesMax = 256 * 1024 * 1024;

/** Returns the HTTP server of the control. It listens nowhere: connections are handed to it. */
export function controlServer(server: TestServer, token: string | undefined): Server {
  return createServer((request, response) => {
    answer(server, token, request)
      .then((value) => send(response, 200, value ?? {}))
      // An answer may be too long for a text, too.
      .catch((error: unknown) => send(response, httpStatusOf(error), { error: errorText(error) }));
  });
}

async function answer(
  server: TestServer,
  token: string | undefined,
  request: IncomingMessage,
): Promise<unknown> {
  checkCaller(request.headers, token);
  const { method = "GET", url = "/" } = request;
  if (!URL.canParse(url, "http://control"))
    throw new ZabraError(`${JSON.stringify(url)} is no path`, "write one such as /sessions");
  const { pathname, searchParams } = new URL(url, "http://control");
  const { call, params } = findCall(method, pathname);
  const unknown = [...searchParams.keys()].find((name) => !call.parameters.includes(name));
  if (unknown !== undefined)
    throw new ZabraError(`there is no parameter ${unknown}`, `write ${call.method} ${call.example}`);
  const text = await withExactIds(await read(request), server);
  const body = parse(text, call.body, `${call.method} ${call.example}`);
  try {
    return await call.run(server, { id: params, query: searchParams, body });
  } catch (error) {
    // What the engine refuses about an id is mostly that there is no such thing.
    if (error instanceof ZabraError && error.code === "REFUSED" && params !== "")
      throw new ZabraError(error.reason, error.advice, { code: "NOT_FOUND" });
    throw error;
  }
}

async function read(request: IncomingMessage): Promise<string> {
  const tooLong = `the body is longer than ${bodyBytesMax} bytes; send the tree in parts`;
  if (Number(request.headers["content-length"]) > bodyBytesMax)
    throw new ZabraError(tooLong, "", { code: "TOO_LONG" });
  const chunks: Buffer[] = [];
  let length = 0;
  // The refusal needs the connection, which the usual iterator closes.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  for await (const chunk of body) {
    length += chunk.length;
    if (length > bodyBytesMax) throw new ZabraError(tooLong, "", { code: "TOO_LONG" });
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8").trim();
}

/** The id of a session as a number, alone or first in kazoo's pair. `JSON.parse` would round it. */
const longSessionId = /("(?:session|ephemeral)"\s*:\s*(?:\[\s*)?)(-?[1-9]\d{15,18})(?=\s*[,}])/g;

/**
 * Writes such ids as text. A number that no session has stays, and is refused later: its sender has most
 * likely rounded it.
 */
async function withExactIds(json: string, server: TestServer): Promise<string> {
  if (json.search(longSessionId) === -1) return json;
  const known = new Set((await server.sessions()).map(({ id }) => id));
  return json.replace(longSessionId, (whole, before: string, digits: string) => {
    const id = formatHex(BigInt(digits));
    return known.has(id) ? `${before}"${id}"` : whole;
  });
}

function parse(text: string, expected: string | undefined, call: string): unknown {
  if (expected === undefined) {
    if (text === "" || text === "{}" || text === "null") return null;
    throw new ZabraError(`${call} takes no body`, "leave it out");
  }
  try {
    return JSON.parse(text);
  } catch (error) {
    const found = text === "" ? "there is no body" : `the body is no JSON (${errorText(error)})`;
    throw new ZabraError(found, `write one such as ${expected}`);
  }
}

function send(response: ServerResponse, status: number, value: unknown): void {
  const body = `${JSON.stringify(value)}\n`;
  response.statusCode = status;
  response.setHeader("Content-Type", "application/json");
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.end(body);
}
