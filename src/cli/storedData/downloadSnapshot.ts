import { request as requestHttp, type IncomingMessage } from "node:http";
import { request as requestHttps, type RequestOptions } from "node:https";
import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { delay } from "../../node/realTime.ts";
import { checkServerIdentity } from "../../node/tlsHostNames.ts";
import { disableIssuerLookup, preferRoots } from "../../node/tlsIssuerCycles.ts";
import { withClientSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { buildConnectOptions, getTrustHint } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";

/**
 * Socket idle timeout. It is long because the server writes the whole snapshot before sending the first byte.
 */
const idleTimeoutMs = 10 * 60_000;
/** Maximum number of characters to read from an error response. */
const maxErrorBodyLength = 4096;

/**
 * The HTTP status for a rate-limited request. After sending a snapshot, a server rejects further requests for
 * 300 ms.
 */
const tooManyRequestsStatus = 429;
const retryDelayMs = 1000;
/** Maximum number of attempts when rate limited. Several hosts may be taking backups at the same time. */
const maxRequestAttempts = 4;

/** A snapshot being streamed from an AdminServer. */
export interface AdminSnapshot {
  /** The address of the server that responded, without credentials. */
  readonly address: string;
  /**
   * The zxid to use in the snapshot's file name. A snapshot from Apache ZooKeeper may also include later
   * writes.
   */
  readonly zxid: bigint;
  /** Length of the stream in bytes, or 0 if the server does not report it. */
  readonly totalBytes: number;
  /** The snapshot's chunks. Iteration throws if the connection is lost. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Returns whether a source is an AdminServer URL or a comma-separated list of them. */
export function isAdminUrl(source: string): boolean {
  return /^https?:\/\//.test(source);
}

/** Removes the user names and passwords from the URLs in a source, so that it can be printed. */
export function redactSource(source: string): string {
  return isAdminUrl(source) ? source.replace(/(https?:\/\/)[^/]*@/g, "$1") : source;
}

/**
 * Requests a snapshot from each AdminServer in turn until one sends it, using the credentials from the
 * connection options. Rejects with a `ZabraError` that includes each server's error.
 */
export async function requestSnapshot(
  addresses: string,
  connectionArgs: ConnectionArgs,
  signal?: AbortSignal,
): Promise<AdminSnapshot> {
  const { auth = [], tls } = buildConnectOptions(connectionArgs);
  const credential = auth.find(({ scheme }) => ["digest", "ip", "x509"].includes(scheme));
  const { ca, cert, key, anyName: shouldSkipHostnameCheck } = typeof tls === "object" ? tls : {};
  // Node accepts any byte array here, but its type definitions allow only Buffer.
  const tlsOptions: object = {
    ...(ca === undefined ? {} : { ca: preferRoots(ca) }),
    ...(cert === undefined ? {} : { cert, key }),
  };
  const options: RequestOptions = {
    headers: credential === undefined ? {} : { authorization: formatAuthorizationHeader(credential) },
    agent: false,
    signal,
    ...withClientSecurityLevel(tlsOptions),
    checkServerIdentity: shouldSkipHostnameCheck === true ? () => undefined : checkServerIdentity,
  };
  const failures: string[] = [];
  const addressList = addresses.split(",").filter((address) => address.trim() !== "");
  for (const address of addressList.length === 0 ? [addresses] : addressList)
    try {
      return await requestSnapshotFrom(address.trim().replace(/(?<!\/)\/+$/, ""), options);
    } catch (error) {
      signal?.throwIfAborted();
      failures.push(`${redactSource(address.trim())} ${getErrorMessage(error)}`);
    }
  throw new ZabraError(failures.join("; "), "", { code: "FAILED" });
}

/**
 * Returns the Authorization header value. The ip and x509 schemes need no credentials, because the server
 * already knows the client's address and certificate.
 */
function formatAuthorizationHeader({ scheme, auth }: { scheme: string; auth: string | Uint8Array }): string {
  if (scheme !== "digest") return scheme;
  return `digest ${typeof auth === "string" ? auth : Buffer.from(auth).toString("utf8")}`;
}

async function requestSnapshotFrom(
  address: string,
  options: RequestOptions,
  attempt = 1,
): Promise<AdminSnapshot> {
  const url = URL.parse(address);
  if (url === null) throw new Error("is not a valid URL; use a URL such as http://127.0.0.1:8080");
  const baseUrl = url.pathname === "/" ? `${address}/commands` : address;
  const response = await httpGet(`${baseUrl}/snapshot?streaming=true`, options);
  const { statusCode = 0, headers } = response;
  if (statusCode === tooManyRequestsStatus && attempt < maxRequestAttempts) {
    response.destroy();
    await delay(retryDelayMs, undefined, { signal: options.signal });
    return requestSnapshotFrom(address, options, attempt + 1);
  }
  if (statusCode !== 200) throw new Error(await describeErrorResponse(response, statusCode));
  const zxid = parseHex(String(headers["last_zxid"] ?? "").toLowerCase());
  if (zxid === null) {
    response.destroy();
    throw new Error("did not return a snapshot; expected the AdminServer of ZooKeeper 3.9 or Zabra");
  }
  const totalBytes = Number(headers["content-length"] ?? headers["snapshot_size"] ?? 0);
  const redactedAddress = redactSource(address);
  return { address: redactedAddress, zxid, totalBytes, chunks: readBody(response, redactedAddress) };
}

function httpGet(address: string, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sendRequest = address.startsWith("https:") ? requestHttps : requestHttp;
    const request = sendRequest(address, options, resolve).on("socket", disableIssuerLookup);
    request.setTimeout(idleTimeoutMs, () =>
      request.destroy(new Error(`did not respond for ${idleTimeoutMs / 60_000} minutes`)),
    );
    request.on("error", (error) => reject(new Error(describeConnectionError(error), { cause: error })));
    request.end();
  });
}

/** Describes a connection error, with a hint on how to fix it. */
function describeConnectionError(error: unknown): string {
  const text = getErrorMessage(error).trim();
  if (getErrorCode(error) === "ECONNREFUSED")
    return "refused the connection; check that the server is running with admin.enableServer=true";
  if (getErrorCode(error) === "ECONNRESET")
    return "closed the connection; check that this is the AdminServer port, and whether it requires HTTPS";
  if (/alert certificate required|alert bad certificate/.test(text))
    return "requires a client certificate; specify one with --cert and --key";
  const trustHint = getTrustHint(error);
  if (trustHint !== undefined) return `has an untrusted certificate (${text}); ${trustHint}`;
  return `did not respond: ${text}`;
}

async function describeErrorResponse(response: IncomingMessage, status: number): Promise<string> {
  response.setEncoding("utf8");
  let body = "";
  for await (const chunk of response as AsyncIterable<string>) {
    body += chunk;
    if (body.length > maxErrorBodyLength) break;
  }
  const errorMessage = /"error"\s*:\s*"((?:[^"\\]|\\.)*)"/.exec(body)?.[1];
  const hint =
    status === 401 || status === 403
      ? "; authenticate as a superuser with --auth digest:super:<password>, or, if the root ACL is open, " +
        "run this command on the server's host with --auth ip:"
      : "";
  return `rejected the request with status ${status}${errorMessage === undefined ? "" : `: ${errorMessage}`}${hint}`;
}

async function* readBody(response: IncomingMessage, address: string): AsyncGenerator<Uint8Array, undefined> {
  try {
    yield* response as AsyncIterable<Uint8Array>;
  } catch (error) {
    throw new ZabraError(
      `${address}: connection lost during the snapshot transfer: ${getErrorMessage(error)}`,
      "",
      { code: "FAILED", cause: error },
    );
  }
}
