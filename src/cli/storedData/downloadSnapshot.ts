import { randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { request as requestHttp, type IncomingMessage } from "node:http";
import { request as requestHttps, type RequestOptions } from "node:https";
import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { SnapshotError } from "../../core/storage/errors.ts";
import { clearTimeout, delay, monotonicMs, setTimeout } from "../../node/realTime.ts";
import { checkServerIdentity } from "../../node/tlsHostNames.ts";
import { disableIssuerLookup, preferRoots } from "../../node/tlsIssuerCycles.ts";
import { withClientSecurityLevel } from "../../node/tlsSecurityLevel.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { redactCredentials } from "../arguments/redactArgument.ts";
import { buildConnectOptions, getTrustHint } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { setProgress } from "../terminal/progress.ts";

/**
 * Socket idle timeout. It is long because the server writes the whole snapshot before sending the first byte.
 */
const idleTimeoutMs = 10 * 60_000;
/** Maximum number of characters to read from an error response. */
const maxErrorBodyLength = 4096;
/** The body of an error response only adds detail, so it must not delay the next server for long. */
const errorBodyTimeoutMs = 3000;

/**
 * The HTTP status for a rate-limited request. After sending a snapshot, a server rejects further requests for
 * 300 ms.
 */
const tooManyRequestsStatus = 429;
const internalErrorStatus = 500;
const minRetryDelayMs = 1000;
/** Maximum number of attempts per server. Several hosts may be taking backups at the same time. */
const maxRequestAttempts = 4;

/** Matches a URL's scheme, user name and password. */
const credentialsPattern = /(https?:\/\/)[^/]*@/gi;

/** Matches a URL in which the credentials, if any, are delimited unambiguously. */
const wellFormedUrlPattern = /^https?:\/\/([^/\\?#]+@)?[^/\\?#@]+(\/[^@]*)?$/i;

export const urlHint =
  "use a URL such as http://127.0.0.1:8080, and percent-encode special characters in the password and any " +
  "@ in the path";

/** A server's failure to provide a snapshot. The message names the server. */
class DownloadError extends Error {
  readonly isTransient: boolean = false;
}

/**
 * A rate-limited request or an invalid snapshot, after which another attempt may succeed. ZooKeeper names a
 * snapshot file after its zxid and writes it in place, so a second snapshot at the same zxid truncates the
 * file that the AdminServer is sending.
 */
class TransientDownloadError extends DownloadError {
  override readonly isTransient = true;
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
  /** The snapshot's chunks. Iteration throws if the transfer is incomplete. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * Reads and verifies a snapshot, and may be called several times. If the snapshot is invalid, rejects with
 * the error of `loadSnapshot`.
 */
type SnapshotConsumer<T> = (snapshot: AdminSnapshot) => Promise<T>;

/** A successful download. */
interface Download<T> {
  /** The result of the `SnapshotConsumer`. */
  readonly result: T;
  /** The address of the server that provided the snapshot, without credentials. */
  readonly address: string;
  /** The list of URLs for a repeated download, in which the servers that failed come last. */
  readonly reorderedAddresses: string;
  /** One warning for each server that failed. */
  readonly warnings: readonly string[];
}

/** Returns whether a source is an AdminServer URL or a comma-separated list of them. */
export function isAdminUrl(source: string): boolean {
  return /^https?:\/\//i.test(source);
}

/** Removes the user names and passwords from the URLs in a source, so that it can be printed. */
export function redactSource(source: string): string {
  if (!isAdminUrl(source)) return redactCredentials(source);
  const addresses = splitAddresses(source);
  // A malformed URL can leave parts of its password in any entry.
  if (!addresses.every(isWellFormed)) return "(malformed URL, not shown)";
  return addresses.map((address) => address.replace(credentialsPattern, "$1")).join(",");
}

export function isWellFormed(address: string): boolean {
  return wellFormedUrlPattern.test(address) && canRequest(address);
}

/** An `@` after the host can be the end of a password, which a request would send to the wrong host. */
function canRequest(address: string): boolean {
  const url = URL.parse(address);
  if (url === null || `${url.pathname}${url.search}${url.hash}`.includes("@")) return false;
  return !/%(?![\da-f]{2})/i.test(url.username + url.password);
}

/** Throws if a source that is not an AdminServer URL looks like a mistyped URL with a password. */
export function rejectMistypedUrl(source: string): void {
  if (redactCredentials(source) === source || existsSync(source)) return;
  throw new ZabraError(
    `cannot read ${redactCredentials(source)}: no such file or directory`,
    "for an AdminServer, start the URL with http:// or https://",
  );
}

/** Splits a comma-separated list of URLs. A comma that follows an incomplete URL is part of its password. */
export function splitAddresses(list: string): string[] {
  return list
    .replace(credentialsPattern, (text) =>
      URL.canParse(text.split(",")[0]) ? text : text.replaceAll(",", "%2C"),
    )
    .split(",")
    .map((address) => address.trim().replace(/(?<!\/)\/+$/, ""))
    .filter((address) => address !== "");
}

/**
 * Requests a snapshot from each AdminServer in turn until one sends a valid snapshot, using the credentials
 * from the connection options. Rejects with a `ZabraError` that includes each server's errors.
 */
export async function downloadSnapshot<T>(
  addressList: string,
  connectionArgs: ConnectionArgs,
  load: SnapshotConsumer<T>,
  signal?: AbortSignal,
): Promise<Download<T>> {
  const options = { ...buildRequestOptions(connectionArgs), signal };
  const addresses = splitAddresses(addressList);
  // A malformed URL can leave parts of its password in any entry, and messages end up in job logs.
  const malformedIndex = addresses.findIndex((address) => !isWellFormed(address));
  const failures: string[] = [];
  for (const [index, addressWithCredentials] of addresses.entries()) {
    const address = malformedIndex < 0 ? redactSource(addressWithCredentials) : `server ${index + 1}`;
    const outcome = canRequest(addressWithCredentials)
      ? await downloadWithRetries(addressWithCredentials, address, options, load)
      : { errors: [] };
    if ("result" in outcome) {
      return {
        result: outcome.result,
        address,
        reorderedAddresses: [...addresses.slice(index), ...addresses.slice(0, index)].join(","),
        warnings: formatWarnings(failures, address, malformedIndex >= 0),
      };
    }
    failures.push(describeFailedAttempts(outcome.errors));
  }
  if (malformedIndex >= 0) {
    const subject = addresses.length === 1 ? "the address" : `entry ${malformedIndex + 1} of the list`;
    throw new ZabraError(`${subject} is not a valid URL`, urlHint, { code: "FAILED" });
  }
  throw new ZabraError(failures.join("; "), "", { code: "FAILED" });
}

/** Returns the warnings for a download from `address` that followed failures of other servers. */
function formatWarnings(failures: readonly string[], address: string, hasMalformedUrl: boolean): string[] {
  if (failures.length > 0 && hasMalformedUrl)
    return [`skipped a server, which is not named because the list has a malformed URL; ${urlHint}`];
  return failures.map((failure) => `${failure}; downloaded from ${address} instead`);
}

/** Returns the credentials and TLS options for requests to an AdminServer. */
export function buildRequestOptions(connectionArgs: ConnectionArgs): RequestOptions {
  const { auth = [], tls } = buildConnectOptions(connectionArgs);
  const credential = auth.find(({ scheme }) => ["digest", "ip", "x509"].includes(scheme));
  const { ca, cert, key, anyName: shouldSkipHostnameCheck } = typeof tls === "object" ? tls : {};
  // Node accepts any byte array here, but its type definitions allow only Buffer.
  const tlsOptions: object = {
    ...(ca === undefined ? {} : { ca: preferRoots(ca) }),
    ...(cert === undefined ? {} : { cert, key }),
  };
  return {
    headers: credential === undefined ? {} : { authorization: formatAuthorizationHeader(credential) },
    agent: false,
    ...withClientSecurityLevel(tlsOptions),
    checkServerIdentity: shouldSkipHostnameCheck === true ? () => undefined : checkServerIdentity,
  };
}

/**
 * Returns the Authorization header value. The ip and x509 schemes need no credentials, because the server
 * already knows the client's address and certificate.
 */
function formatAuthorizationHeader({ scheme, auth }: { scheme: string; auth: string | Uint8Array }): string {
  if (scheme !== "digest") return scheme;
  return `digest ${typeof auth === "string" ? auth : Buffer.from(auth).toString("utf8")}`;
}

/** Downloads a snapshot from one server. Resolves with the result of `load`, or with each attempt's error. */
async function downloadWithRetries<T>(
  addressWithCredentials: string,
  address: string,
  options: RequestOptions,
  load: SnapshotConsumer<T>,
): Promise<{ result: T } | { errors: DownloadError[] }> {
  const errors: DownloadError[] = [];
  for (;;) {
    setProgress(`waiting for ${address} to write a snapshot`);
    const startMs = monotonicMs();
    let writeDurationMs = 0;
    try {
      const response = await requestSnapshot(addressWithCredentials, options).catch((error: unknown) => {
        throw new DownloadError(`${address} ${getErrorMessage(error)}`);
      });
      writeDurationMs = monotonicMs() - startMs;
      return { result: await loadResponse(response, address, load) };
    } catch (error) {
      options.signal?.throwIfAborted();
      if (!(error instanceof DownloadError)) throw error;
      errors.push(error);
      if (!error.isTransient || errors.length === maxRequestAttempts) return { errors };
      // Let a concurrent backup finish, or the two would keep overwriting each other's snapshot.
      const delayMs = randomInt(minRetryDelayMs, 2 * minRetryDelayMs) + 2 * writeDurationMs;
      setProgress(`${error.message}; retrying after ${Math.round(delayMs / 1000)} s`);
      await delay(delayMs, undefined, { signal: options.signal });
    }
  }
}

/** Describes one server's failed attempts, which may have different causes. */
function describeFailedAttempts(errors: readonly DownloadError[]): string {
  const description = [...new Set(errors.map(({ message }) => message))].join("; on a later attempt, ");
  if (!errors.every(({ isTransient }) => isTransient)) return description;
  return `${description} (${errors.length} attempts); check that no other backup of this server runs at the same time`;
}

async function loadResponse<T>(
  response: IncomingMessage,
  address: string,
  load: SnapshotConsumer<T>,
): Promise<T> {
  try {
    const { statusCode, headers } = response;
    if (statusCode === tooManyRequestsStatus)
      throw new TransientDownloadError(`${address} rejected the request with status ${statusCode}`);
    if (statusCode === internalErrorStatus && headers["snapshot_size"] === "0")
      throw new TransientDownloadError(`${address} wrote an empty snapshot`);
    const zxid = statusCode === 200 ? parseHex(String(headers["last_zxid"] ?? "").toLowerCase()) : null;
    if (zxid === null) throw new DownloadError(`${address} ${await describeErrorResponse(response)}`);
    const totalBytes = Number(headers["content-length"] ?? headers["snapshot_size"] ?? 0);
    return await load({ address, zxid, totalBytes, chunks: readBody(response, address, totalBytes) });
  } catch (error) {
    const isInvalid = error instanceof ZabraError && error.cause instanceof SnapshotError;
    throw isInvalid ? new TransientDownloadError(error.message) : error;
  } finally {
    response.destroy();
  }
}

async function requestSnapshot(address: string, options: RequestOptions): Promise<IncomingMessage> {
  return httpGet(`${getCommandsUrl(address)}/snapshot?streaming=true`, options);
}

/** Appends the default `admin.commandURL` to an address without a path. */
export function getCommandsUrl(address: string): string {
  return new URL(address).pathname === "/" ? `${address}/commands` : address;
}

export function httpGet(address: string, options: RequestOptions): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const sendRequest = /^https:/i.test(address) ? requestHttps : requestHttp;
    let response: IncomingMessage | undefined;
    const request = sendRequest(address, options, (message) => resolve((response = message)));
    request.on("socket", disableIssuerLookup);
    request.setTimeout(idleTimeoutMs, () =>
      (response ?? request).destroy(new Error(`timed out after ${idleTimeoutMs / 60_000} minutes`)),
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
    return (
      "closed the connection; check that this is the AdminServer port, and whether it requires HTTPS. If " +
      "it has rejected a client certificate, its log has the reason"
    );
  if (/alert certificate required|alert bad certificate/.test(text))
    return "requires a client certificate; specify one with --cert and --key";
  const trustHint = getTrustHint(error);
  if (trustHint !== undefined) return `has an untrusted certificate (${text}); ${trustHint}`;
  return `did not respond: ${text}`;
}

/** Describes a response that is not a snapshot. */
async function describeErrorResponse(response: IncomingMessage): Promise<string> {
  const { statusCode: status = 0 } = response;
  response.setEncoding("utf8");
  let body = "";
  let isInterrupted = false;
  const timer = setTimeout(() => response.destroy(), errorBodyTimeoutMs);
  try {
    for await (const chunk of response as AsyncIterable<string>) {
      body += chunk;
      if (body.length > maxErrorBodyLength) break;
    }
  } catch {
    isInterrupted = true;
  }
  clearTimeout(timer);
  const errorMessage = /"error"\s*:\s*"((?:[^"\\]|\\.)*)"/.exec(body)?.[1];
  if (status === 200 && errorMessage === undefined && isInterrupted)
    return "did not return a snapshot, and its response stalled or was interrupted";
  // A ZooKeeper server that is starting or has no quorum reports that error with status 200.
  if (status === 200)
    return `did not return a snapshot${errorMessage === undefined ? "; expected the AdminServer of ZooKeeper 3.9 or Zabra" : `: ${errorMessage}`}`;
  const hint =
    status === 401 || status === 403
      ? "; authenticate as a superuser with --auth digest:super:<password>, or, if no ACL or required " +
        "authentication protects the data, run this command on the server's host with --auth ip:. Without a " +
        "superuser, zabra backup --from <dataDir> reads the server's files"
      : "";
  return `rejected the request with status ${status}${errorMessage === undefined ? "" : `: ${errorMessage}`}${hint}`;
}

async function* readBody(
  response: IncomingMessage,
  address: string,
  totalBytes: number,
): AsyncGenerator<Uint8Array, undefined> {
  let receivedBytes = 0;
  try {
    for await (const chunk of response as AsyncIterable<Uint8Array>) {
      receivedBytes += chunk.length;
      yield chunk;
    }
  } catch (error) {
    throw new DownloadError(
      `${address}: connection lost during the snapshot transfer: ${getErrorMessage(error)}`,
    );
  }
  // ZooKeeper sends no Content-Length, so the response also appears complete if the server stops.
  if (receivedBytes < totalBytes)
    throw new TransientDownloadError(
      `${address} sent only ${receivedBytes} of the snapshot's ${totalBytes} bytes`,
    );
}
