import type { X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream";
import type { SecureContext } from "node:tls";
import { fileURLToPath } from "node:url";
import { clearTimeout, setTimeout } from "../../../node/realTime.ts";
import { readUserFileAsync } from "../../../node/textFile.ts";
import {
  getAggregatedErrors,
  getErrorCode,
  getErrorMessage,
  isError,
  isUnknownIssuerError,
} from "../../../util/errorInspection.ts";
import { getHttpsTrust } from "./httpsTrust.ts";

/** Idle timeout of a request, as in Java. */
const idleTimeoutMs = 15_000;
/** Total timeouts for a CRL download and for an OCSP request. */
const crlTimeoutMs = 120_000;
const ocspTimeoutMs = 30_000;
/** Maximum size of a CRL. A CRL with a million entries is about 40 MB. */
const maxCrlBytes = 200_000_000;
/** Maximum sizes of an OCSP response and of a non-DER response, such as a PEM-encoded CRL. */
const maxOcspResponseBytes = 1_000_000;
const maxTextResponseBytes = 20_000_000;
/** Maximum number of redirects to follow. */
const maxRedirects = 5;

/** Fetches a URL, or POSTs `body` to it if given. Rejects with an Error that has a human-readable message. */
export type FetchUrl = (url: string, body?: Uint8Array) => Promise<Uint8Array>;

/** Fetches http, https and file URLs. `trustStore` has additional CAs for HTTPS servers. */
export async function fetchUrl(
  url: string,
  body?: Uint8Array,
  trustStore: readonly X509Certificate[] = [],
): Promise<Uint8Array> {
  if (/^file:/i.test(url)) return readUserFileAsync(fileURLToPath(url), maxCrlBytes);
  if (!/^https?:/i.test(url)) throw new Error("only http, https and file URLs are supported");
  const controller = new AbortController();
  const onIdleTimeout = (): void =>
    controller.abort(new Error(`no data received for ${idleTimeoutMs / 1000} s`));
  let idleTimer = setTimeout(onIdleTimeout, idleTimeoutMs);
  const totalTimeoutMs = body === undefined ? crlTimeoutMs : ocspTimeoutMs;
  const totalTimer = setTimeout(
    () => controller.abort(new Error(`request timed out after ${totalTimeoutMs / 1000} s`)),
    totalTimeoutMs,
  );
  try {
    const response = await followRedirects(url, body, trustStore, controller.signal);
    const chunks: Uint8Array[] = [];
    let receivedBytes = 0;
    let expectedBytes: number | undefined;
    for await (const chunk of response.body ?? []) {
      chunks.push(chunk);
      receivedBytes += chunk.length;
      if (receivedBytes >= maxDerHeaderBytes) expectedBytes ??= getDerLength(Buffer.concat(chunks));
      // Stop at the end of the DER value, in case the server keeps sending data after it.
      if (expectedBytes !== undefined && receivedBytes >= expectedBytes) break;
      const maxBytes =
        body !== undefined
          ? maxOcspResponseBytes
          : expectedBytes === Infinity
            ? maxTextResponseBytes
            : maxCrlBytes;
      if (receivedBytes > maxBytes) throw new Error(`response exceeds ${maxBytes} bytes`);
      clearTimeout(idleTimer);
      idleTimer = setTimeout(onIdleTimeout, idleTimeoutMs);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    const reason: unknown = controller.signal.aborted ? controller.signal.reason : error;
    // A host with several addresses fails with one error for each address.
    const cause: unknown = getAggregatedErrors(reason).at(0) ?? reason;
    const hint = isUnknownIssuerError(cause)
      ? "; add the root CA of that HTTPS server to the system's CAs or to the file in NODE_EXTRA_CA_CERTS, " +
        "and restart this server"
      : "";
    throw new Error(`${getErrorMessage(cause)}${hint}`, { cause: error });
  } finally {
    clearTimeout(idleTimer);
    clearTimeout(totalTimer);
    // Close the responses that were not read to the end.
    controller.abort();
  }
}

/** A reader gets stream errors from its iterator. Without a listener, an unread stream would throw them. */
function ignoreError(): void {}

/** Some object stores compress a response even if the request did not ask for compression. */
async function decodeBody(response: IncomingMessage): Promise<AsyncIterable<Uint8Array>> {
  response.on("error", ignoreError);
  if (!/gzip|deflate/i.test(response.headers["content-encoding"] ?? "")) return response;
  const { createUnzip } = await import("node:zlib");
  return pipeline(response, createUnzip().on("error", ignoreError), ignoreError);
}

interface HttpRequest {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body?: Uint8Array;
  readonly signal: AbortSignal;
}

interface HttpResponse {
  readonly status: number;
  readonly location: string | null;
  readonly body: AsyncIterable<Uint8Array> | null;
}

/** Rejects unless the final status is 2xx. Unlike `fetch`, keeps the POST body after a redirect. */
async function followRedirects(
  url: string,
  body: Uint8Array | undefined,
  trustStore: readonly X509Certificate[],
  signal: AbortSignal,
): Promise<HttpResponse> {
  const headers = { accept: "*/*", connection: "close", "user-agent": "zabra" };
  const request =
    body === undefined
      ? { method: "GET", headers, signal }
      : { method: "POST", headers: { ...headers, "content-type": "application/ocsp-request" }, body, signal };
  let currentUrl = url;
  for (let redirectCount = 0; redirectCount <= maxRedirects; redirectCount++) {
    const response = await sendRequest(currentUrl, request, trustStore);
    const { status, location } = response;
    if (status >= 200 && status < 300) return response;
    if (status > 399 || location === null) throw new Error(`HTTP status ${status}`);
    currentUrl = new URL(location, currentUrl).href;
  }
  throw new Error(`too many redirects (limit: ${maxRedirects})`);
}

/** Prefers `fetch`, which applies all of Node's proxy and CA options, but accepts no additional CAs. */
async function sendRequest(
  url: string,
  request: HttpRequest,
  trustStore: readonly X509Certificate[],
): Promise<HttpResponse> {
  const trust = /^https:/i.test(url) ? await getHttpsTrust(trustStore) : undefined;
  if (trust?.canUseFetch === false) return sendHttpsRequest(url, request, trust.secureContext);
  try {
    const { status, headers, body } = await fetch(url, { ...request, redirect: "manual" });
    return { status, location: headers.get("location"), body };
  } catch (error) {
    // fetch rejects with a generic error. The actual reason is in `cause`.
    const cause: unknown = (isError(error) ? error.cause : undefined) ?? error;
    const isUntrusted = isUnknownIssuerError(cause) || getErrorCode(cause).startsWith("CERT_");
    if (trust === undefined || !isUntrusted) throw cause;
    return sendHttpsRequest(url, request, trust.secureContext);
  }
}

async function sendHttpsRequest(
  url: string,
  { body, ...options }: HttpRequest,
  secureContext: SecureContext,
): Promise<HttpResponse> {
  const { Agent, globalAgent, request } = await import("node:https");
  // Copy the proxy options. A shared agent would resume TLS sessions that another trust store verified.
  const agent = new Agent({ ...globalAgent.options, keepAlive: false, secureContext });
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { ...options, agent, timeout: idleTimeoutMs }, resolve)
      .on("socket", (socket) => socket.on("error", ignoreError))
      .on("error", reject)
      .end(body);
  });
  const { statusCode = 0, headers } = response;
  return { status: statusCode, location: headers.location ?? null, body: await decodeBody(response) };
}

/** Maximum size of a DER header: the tag and up to five length bytes. */
const maxDerHeaderBytes = 6;

/**
 * Returns the total length of the DER value that starts with these bytes, or Infinity if the length cannot be
 * determined.
 */
function getDerLength(header: Buffer): number {
  const [tag, firstLengthByte] = header;
  const lengthBytes = firstLengthByte < 0x80 ? 0 : firstLengthByte & 0x7f;
  if (tag !== 0x30 || firstLengthByte === 0x80 || lengthBytes > 4) return Infinity;
  return 2 + (lengthBytes === 0 ? firstLengthByte : lengthBytes + header.readUIntBE(2, lengthBytes));
}
