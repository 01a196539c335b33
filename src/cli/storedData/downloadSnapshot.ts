import { request as requestHttp, type IncomingMessage } from "node:http";
import { request as requestHttps, type RequestOptions } from "node:https";
import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { SnapshotError } from "../../core/storage/errors.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { checkServerIdentity } from "../../node/tlsHostNames.ts";
import { disableIssuerLookup, preferRoots } from "../../node/tlsIssuerCycles.ts";
import { withClientSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { buildConnectOptions, getTrustHint } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { setProgress } from "../terminal/progress.ts";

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
const internalErrorStatus = 500;
const minRetryDelayMs = 1000;
/** Maximum number of attempts per server. Several hosts may be taking backups at the same time. */
const maxRequestAttempts = 4;

/**
 * ZooKeeper names a snapshot file after its zxid and writes it in place. A second snapshot at the same zxid,
 * whether scheduled or requested, therefore truncates the file while the AdminServer is sending it.
 */
const overwrittenSnapshotHint = "check that no other backup of this server runs at the same time";

/** A server's failure to provide a snapshot. The message names the server. */
class DownloadError extends Error {
  /** Whether another request to the same server may succeed. */
  readonly isTransient: boolean;

  constructor(message: string, isTransient = false) {
    super(message);
    this.isTransient = isTransient;
  }
}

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

/** Reads and verifies a snapshot. If it is invalid, rejects with the error of `loadSnapshot`. */
type SnapshotConsumer<T> = (snapshot: AdminSnapshot) => Promise<T>;

/** Returns whether a source is an AdminServer URL or a comma-separated list of them. */
export function isAdminUrl(source: string): boolean {
  return /^https?:\/\//.test(source);
}

/** Removes the user names and passwords from the URLs in a source, so that it can be printed. */
export function redactSource(source: string): string {
  return isAdminUrl(source) ? source.replace(/(https?:\/\/)[^/]*@/g, "$1") : source;
}

/**
 * Requests a snapshot from each AdminServer in turn until one sends a valid snapshot, using the credentials
 * from the connection options. Resolves with the result of `load`, which may be called several times. Rejects
 * with a `ZabraError` that includes each server's error.
 */
export async function downloadSnapshot<T>(
  addresses: string,
  connectionArgs: ConnectionArgs,
  load: SnapshotConsumer<T>,
  signal?: AbortSignal,
): Promise<T> {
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
      return await downloadWithRetries(address.trim().replace(/(?<!\/)\/+$/, ""), options, load);
    } catch (error) {
      signal?.throwIfAborted();
      if (!(error instanceof DownloadError)) throw error;
      failures.push(error.message);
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

/** Downloads a snapshot from one server, and retries after a transient failure. */
async function downloadWithRetries<T>(
  address: string,
  options: RequestOptions,
  load: SnapshotConsumer<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const startMs = monotonicMs();
    try {
      return await downloadOnce(address, options, load);
    } catch (error) {
      if (!(error instanceof DownloadError) || !error.isTransient || attempt === maxRequestAttempts)
        throw error;
      // Let a concurrent backup finish, or the two would keep overwriting each other's snapshot.
      const delayMs = minRetryDelayMs + 2 * (monotonicMs() - startMs);
      setProgress(`${error.message}; retrying after ${Math.round(delayMs / 1000)} s`);
      await delay(delayMs, undefined, { signal: options.signal });
    }
  }
}

async function downloadOnce<T>(
  addressWithCredentials: string,
  options: RequestOptions,
  load: SnapshotConsumer<T>,
): Promise<T> {
  const address = redactSource(addressWithCredentials);
  setProgress(`waiting for ${address} to write a snapshot`);
  const response = await requestSnapshot(addressWithCredentials, options).catch((error: unknown) => {
    throw new DownloadError(`${address} ${getErrorMessage(error)}`);
  });
  try {
    const { statusCode = 0, headers } = response;
    if (statusCode === internalErrorStatus && headers["snapshot_size"] === "0")
      throw new DownloadError(`${address} wrote an empty snapshot; ${overwrittenSnapshotHint}`, true);
    if (statusCode !== 200)
      throw new DownloadError(
        `${address} ${await describeErrorResponse(response, statusCode)}`,
        statusCode === tooManyRequestsStatus,
      );
    const zxid = parseHex(String(headers["last_zxid"] ?? "").toLowerCase());
    if (zxid === null)
      throw new DownloadError(
        `${address} did not return a snapshot; expected the AdminServer of ZooKeeper 3.9 or Zabra`,
      );
    const totalBytes = Number(headers["content-length"] ?? headers["snapshot_size"] ?? 0);
    return await load({ address, zxid, totalBytes, chunks: readBody(response, address) });
  } catch (error) {
    if (!(error instanceof ZabraError && error.cause instanceof SnapshotError)) throw error;
    throw new DownloadError(`${error.message}; ${overwrittenSnapshotHint}`, true);
  } finally {
    response.destroy();
  }
}

async function requestSnapshot(address: string, options: RequestOptions): Promise<IncomingMessage> {
  const url = URL.parse(address);
  if (url === null) throw new Error("is not a valid URL; use a URL such as http://127.0.0.1:8080");
  const baseUrl = url.pathname === "/" ? `${address}/commands` : address;
  return httpGet(`${baseUrl}/snapshot?streaming=true`, options);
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
  try {
    for await (const chunk of response as AsyncIterable<string>) {
      body += chunk;
      if (body.length > maxErrorBodyLength) break;
    }
  } catch {
    // If the connection is lost, the status still describes the error.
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
    throw new DownloadError(
      `${address}: connection lost during the snapshot transfer: ${getErrorMessage(error)}`,
    );
  }
}
