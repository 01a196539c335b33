import type { RequestOptions } from "node:https";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { getCommandsUrl, httpGet } from "../storedData/downloadSnapshot.ts";

const timeoutMs = 30_000;
/** Enough for a million sessions, and below the maximum length of a string. */
const maxResponseMebibytes = 448;

/** A parsed JSON object. Its numbers are strings, because a session ID does not fit in a double. */
export type AdminObject = Readonly<Record<string, unknown>>;

/** Returns the fields of a JSON object, or none for any other value. */
export function toObject(value: unknown): AdminObject {
  return typeof value === "object" && value !== null ? (value as AdminObject) : {};
}

/** Returns the elements of a JSON array, or none for any other value. */
export function toArray(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Runs an AdminServer command. Rejects with a message that reads well after the server's address. */
export async function queryAdminServer(
  address: string,
  command: string,
  options: RequestOptions,
  limitMs = timeoutMs,
): Promise<AdminObject> {
  const signal = AbortSignal.timeout(limitMs);
  const { status, text } = await readResponse(`${getCommandsUrl(address)}/${command}`, {
    ...options,
    signal,
  }).catch((error: unknown) => {
    throw signal.aborted ? new Error(`did not respond within ${limitMs / 1000} s`) : error;
  });
  const body = parseExactJson(text);
  if (status === 200 && body["error"] === null) return body;
  const reason =
    typeof body["error"] === "string" ? body["error"] : "expected the AdminServer of ZooKeeper or Zabra";
  const hint = status === 401 || status === 403 ? "; check the credentials in --auth or --auth-file" : "";
  throw new Error(`responded to ${command} with status ${status}: ${reason}${hint}`);
}

async function readResponse(url: string, options: RequestOptions): Promise<{ status: number; text: string }> {
  const response = await httpGet(url, options);
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of response as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes > maxResponseMebibytes * 2 ** 20)
        throw new Error(`it exceeds ${maxResponseMebibytes} MB`);
    }
  } catch (error) {
    throw new Error(`sent an incomplete response: ${getErrorMessage(error)}`, { cause: error });
  }
  return { status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() };
}

/** Matches a string, even an unterminated one, or a number. */
const literalPattern = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*/gs;

function parseExactJson(text: string): AdminObject {
  try {
    return toObject(
      JSON.parse(text.replace(literalPattern, (literal) => (literal[0] === '"' ? literal : `"${literal}"`))),
    );
  } catch {
    return {};
  }
}
