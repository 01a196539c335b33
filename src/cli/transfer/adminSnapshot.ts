import { request as requestHttp, type IncomingMessage } from "node:http";
import { request as requestHttps, type RequestOptions } from "node:https";
import { parseHex } from "../../../protocol/longs.ts";
import { errorCode, errorText } from "../../core/thrown.ts";
import { delay } from "../../node/realTime.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { ConnectionForm } from "../connection/connectionForm.ts";
import { connectOptions } from "../connection/openConnection.ts";
import { withClientSecurityLevel } from "../../node/securityLevel.ts";

/**
 * Socket idle timeout. It is long because the server writes the whole snapshot before sending the first byte.
 */
const silenceMsMax = 10 * 60_000;
/** Maximum number of characters to read from an error response. */
const refusalCharactersMax = 4096;

/**
 * The HTTP status for a rate-limited request. After sending a snapshot, a server rejects further requests for
 * 300 ms.
 */
const tooSoon = 429;
const pauseMs = 1000;
/** Maximum number of attempts when rate limited. Several hosts may be taking backups at the same time. */
const triesMax = 4;

/** A snapshot being streamed from an AdminServer. */
export interface AdminSnapshot {
  /** The address of the server that responded. */
  readonly address: string;
  /** The zxid for the file name. A snapshot from Apache ZooKeeper may also include later writes. */
  readonly zxid: bigint;
  /** Length of the stream in bytes, or 0 if the server does not report it. */
  readonly bytes: number;
  /** The snapshot's chunks. Iteration throws if the connection is lost. */
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** Returns whether a source is an AdminServer URL or a comma-separated list of them. */
export function isAdminAddress(source: string): boolean {
  return /^https?:\/\//.test(source);
}

/**
 * Requests a snapshot from each AdminServer in turn until one sends it, using the credentials from the
 * connection options. Rejects with a `ZabraError` that includes each server's error.
 */
export async function askForSnapshot(
  addresses: string,
  form: ConnectionForm,
  signal?: AbortSignal,
): Promise<AdminSnapshot> {
  const { auth = [], tls } = connectOptions(form);
  const login = auth.find(({ scheme }) => ["digest", "ip", "x509"].includes(scheme));
  const { ca, cert, key, anyName } = typeof tls === "object" ? tls : {};
  // Node accepts any byte array here, but its type definitions allow only Buffer.
  const pems: object = { ...(ca === undefined ? {} : { ca }), ...(cert === undefined ? {} : { cert, key }) };
  const options: RequestOptions = {
    headers: login === undefined ? {} : { authorization: authorizationOf(login) },
    agent: false,
    signal,
    ...withClientSecurityLevel(pems),
    ...(anyName === true ? { checkServerIdentity: () => undefined } : {}),
  };
  const refusals: string[] = [];
  const named = addresses.split(",").filter((address) => address.trim() !== "");
  for (const address of named.length === 0 ? [addresses] : named)
    try {
      return await askOne(address.trim().replace(/(?<!\/)\/+$/, ""), options);
    } catch (error) {
      signal?.throwIfAborted();
      refusals.push(`${address} ${errorText(error)}`);
    }
  throw new ZabraError(refusals.join("; "), "", { code: "FAILED" });
}

/**
 * Returns the Authorization header value. The ip and x509 schemes need no credentials, because the server
 * already knows the client's address and certificate.
 */
function authorizationOf({ scheme, auth }: { scheme: string; auth: string | Uint8Array }): string {
  if (scheme !== "digest") return scheme;
  return `digest ${typeof auth === "string" ? auth : Buffer.from(auth).toString("utf8")}`;
}

async function askOne(address: string, options: RequestOptions, tries = 1): Promise<AdminSnapshot> {
  const url = URL.parse(address);
  if (url === null) throw new Error("is no address; write http://127.0.0.1:8080");
  const base = url.pathname === "/" ? `${address}/commands` : address;
  const response = await answerOf(`${base}/snapshot?streaming=true`, options);
  const { statusCode = 0, headers } = response;
  if (statusCode === tooSoon && tries < triesMax) {
    response.destroy();
    await delay(pauseMs, undefined, { signal: options.signal });
    return askOne(address, options, tries + 1);
  }
  if (statusCode !== 200) throw new Error(await refusalOf(response, statusCode));
  const zxid = parseHex(String(headers["last_zxid"] ?? "").toLowerCase());
  if (zxid === null) {
    response.destroy();
    throw new Error("answers without a snapshot: this is no AdminServer of ZooKeeper 3.9 or Zabra");
  }
  const bytes = Number(headers["content-length"] ?? headers["snapshot_size"] ?? 0);
  return { address, zxid, bytes, pieces: whole(response, address) };
}

function answerOf(address: string, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const request = address.startsWith("https:") ? requestHttps : requestHttp;
    const asking = request(address, options, resolve);
    asking.setTimeout(silenceMsMax, () =>
      asking.destroy(new Error(`has been silent for ${silenceMsMax / 60_000} minutes`)),
    );
    asking.on("error", (error) => reject(new Error(reasonOf(error), { cause: error })));
    asking.end();
  });
}

/** Describes a connection error, with a hint on how to fix it. */
function reasonOf(error: unknown): string {
  const text = errorText(error).trim();
  if (errorCode(error) === "ECONNREFUSED")
    return "does not answer: nothing listens there. Does the server run with admin.enableServer?";
  if (errorCode(error) === "ECONNRESET")
    return "closes the connection: is it the port of the AdminServer, and does that speak https?";
  if (/alert certificate required|alert bad certificate/.test(text))
    return "wants a certificate: name one with --cert and --key";
  if (/issuer certificate|self.signed/.test(text))
    return `has a certificate that nobody vouches for (${text}): name its authority with --ca`;
  return `does not answer: ${text}`;
}

async function refusalOf(response: IncomingMessage, status: number): Promise<string> {
  response.setEncoding("utf8");
  let text = "";
  for await (const piece of response as AsyncIterable<string>) {
    text += piece;
    if (text.length > refusalCharactersMax) break;
  }
  const error = /"error"\s*:\s*"((?:[^"\\]|\\.)*)"/.exec(text)?.[1];
  const advice =
    status === 401 || status === 403
      ? "; log in as a super user: --auth digest:super:<password>; or on the server's machine, if the ACL of / is open: --auth ip:"
      : "";
  return `refuses with status ${status}${error === undefined ? "" : `: ${error}`}${advice}`;
}

async function* whole(response: IncomingMessage, address: string): AsyncGenerator<Uint8Array, undefined> {
  try {
    yield* response as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new ZabraError(
      `${address}: the connection broke in the middle of the snapshot: ${errorText(error)}`,
      "",
      { code: "FAILED", cause: error },
    );
  }
}
