import { createReadStream, fstatSync, readFileSync } from "node:fs";
import { createFileError } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { redactArgument, redactPath } from "../arguments/redactArgument.ts";

/** Stops an endless input. Servers have their own limit, jute.maxbuffer, which is 1 MB by default. */
const maxValueMebibytes = 128;

/**
 * Resolves with the value that a command line gives as an argument, as a file or on standard input, or with
 * undefined if it gives none. After `--`, a dash is an ordinary value.
 */
export async function readValue(args: ArgumentsOf<"set" | "create">): Promise<Uint8Array | undefined> {
  const text = args.positionals.at(1);
  const { file } = args.values;
  if (file !== undefined && text !== undefined)
    throw new ZabraError("both a value and --file were specified", "specify only one of them");
  if (file !== undefined) return readInput(file);
  if (text === undefined) {
    const define = args.tokens.find(({ key, position }) => key === "define" && position > 0);
    if (define === undefined) return undefined;
    throw new ZabraError(
      `${redactArgument(define.name) ?? define.name} may be the value or a client property`,
      "put -- before a value, or put the property before the path",
    );
  }
  if (text === "-" && args.separatorPosition > 1) return readInput("-");
  if (text === "-" && hasRedirectedInput())
    throw new ZabraError(
      "after --, a dash is the value itself, but standard input is redirected",
      "to read the input, use --file - instead; to store a dash, add </dev/null",
    );
  // Node has already replaced the invalid bytes of an argument, so the two cases look the same.
  if (text.includes("\ufffd"))
    throw new ZabraError(
      "the value contains U+FFFD, which in an argument cannot be distinguished from binary data",
      "pass the value with --file or on standard input",
    );
  return Buffer.from(text);
}

/** Whether standard input is a pipe or a file with content. Does not read from it. */
export function hasRedirectedInput(): boolean {
  try {
    const stats = fstatSync(0);
    return stats.isFIFO() || (stats.isFile() && stats.size > 0);
  } catch {
    return false;
  }
}

/** Reads a file, or standard input if `file` is a dash. */
async function readInput(file: string): Promise<Uint8Array> {
  const name = file === "-" ? "standard input" : (redactPath(file) ?? (file || '""'));
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    // Node presents a directory on standard input as an empty stream, but a read reports the error.
    if (file === "-" && fstatSync(0).isDirectory()) readFileSync(0);
    const stream: AsyncIterable<Buffer> = file === "-" ? process.stdin : createReadStream(file);
    for await (const chunk of stream) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes > maxValueMebibytes * 2 ** 20) break;
    }
  } catch (error) {
    throw createFileError(`cannot read ${name}`, error);
  }
  if (sizeBytes <= maxValueMebibytes * 2 ** 20) return Buffer.concat(chunks);
  throw new ZabraError(`${name} is larger than ${maxValueMebibytes} MB`, "store a smaller value");
}
