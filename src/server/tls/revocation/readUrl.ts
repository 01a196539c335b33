import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { errorText } from "../../../core/thrown.ts";
import { clearTimeout, setTimeout } from "../../../node/realTime.ts";

/** Idle timeout of a request, as in Java. */
const silenceMsMax = 15_000;
/** Total timeouts for a CRL download and for an OCSP request. */
const listMsMax = 120_000;
const answerMsMax = 30_000;
/** Maximum size of a CRL. A CRL with a million entries is about 40 MB. */
const listBytesMax = 200_000_000;
/**
 * Maximum sizes of an OCSP response and of a text response. The only valid text response is a PEM-encoded
 * CRL.
 */
const answerBytesMax = 1_000_000;
const textBytesMax = 20_000_000;
/** Maximum number of redirects to follow. */
const redirectsMax = 5;

/**
 * Fetches a URL, or POSTs `question` to it if given. Rejects with an Error that has a human-readable message.
 */
export type ReadUrl = (url: string, question?: Uint8Array) => Promise<Uint8Array>;

/** Fetches http, https and file URLs. */
export const readUrl: ReadUrl = async (url, question) => {
  if (/^file:/i.test(url)) return readFile(fileURLToPath(url));
  if (!/^https?:/i.test(url)) throw new Error("only http, https and file work here");
  const limits = new AbortController();
  const giveUp = (): void => limits.abort(new Error(`no answer for ${silenceMsMax / 1000} s`));
  let silence = setTimeout(giveUp, silenceMsMax);
  const wholeMs = question === undefined ? listMsMax : answerMsMax;
  const whole = setTimeout(() => limits.abort(new Error(`still sending after ${wholeMs / 1000} s`)), wholeMs);
  try {
    const response = await request(url, question, limits.signal);
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    const chunks: Uint8Array[] = [];
    let length = 0;
    let end: number | undefined;
    for await (const chunk of response.body ?? []) {
      chunks.push(chunk);
      length += chunk.length;
      if (length >= headerBytes) end ??= valueLength(Buffer.concat(chunks));
      // Stop at the end of the DER value, because the trailing data may never end.
      if (end !== undefined && length >= end) break;
      const bytesMax =
        question !== undefined ? answerBytesMax : end === Infinity ? textBytesMax : listBytesMax;
      if (length > bytesMax) throw new Error(`more than ${bytesMax} bytes`);
      clearTimeout(silence);
      silence = setTimeout(giveUp, silenceMsMax);
    }
    return Buffer.concat(chunks);
  } catch (error) {
    // fetch rejects with a generic error. The actual reason is in `cause`.
    const { cause = error } = error as { cause?: unknown };
    throw new Error(errorText(cause), { cause: error });
  } finally {
    clearTimeout(silence);
    clearTimeout(whole);
  }
};

/** Sends a request and follows redirects manually, because fetch would drop the POST body. */
async function request(
  url: string,
  question: Uint8Array | undefined,
  signal: AbortSignal,
): Promise<Response> {
  let place = url;
  for (let redirects = 0; redirects <= redirectsMax; redirects++) {
    const response = await fetch(place, {
      signal,
      redirect: "manual",
      ...(question === undefined
        ? {}
        : { method: "POST", body: question, headers: { "content-type": "application/ocsp-request" } }),
    });
    const next = response.headers.get("location");
    if (response.status < 300 || response.status > 399 || next === null) return response;
    await response.body?.cancel();
    place = new URL(next, place).href;
  }
  throw new Error(`sends on to another place more than ${redirectsMax} times`);
}

/** Maximum size of a DER header: the tag and up to five length bytes. */
const headerBytes = 6;

/**
 * Returns the total length of the DER value that starts with these bytes, or Infinity if the length cannot be
 * determined.
 */
function valueLength(start: Buffer): number {
  const [tag, first] = start;
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
  if (tag !== 0x30 || first === 0x80 || lengthBytes > 4) return Infinity;
  return 2 + (lengthBytes === 0 ? first : lengthBytes + start.readUIntBE(2, lengthBytes));
}
