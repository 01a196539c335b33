import type { TextDecoder } from "node:util";
import { assertDecodable, assertNoNul, createTextDecoder } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** Maximum number of characters in a line. By default, a znode's data takes at most 1.4 million as Base64. */
const maxLineLength = 64_000_000;

/**
 * Yields the lines of a script as they arrive. Throws a `ZabraError` at an undecodable or overlong line. At a
 * terminal, undecodable bytes fail only their command.
 */
export async function* readScriptLines(
  input: AsyncIterable<Uint8Array | string> & { readonly isTTY?: boolean },
): AsyncGenerator<string> {
  let [line, lineNumber, isAfterCr] = ["", 1, false];
  const getLine = (): string => (input.isTTY === true ? line : checkLine(line, lineNumber));
  for await (const text of decodeChunks(input)) {
    for (const [index, part] of (isAfterCr ? text.replace(/^\n/, "") : text).split(/\r\n?|\n/).entries()) {
      if (index > 0) {
        yield getLine();
        [line, lineNumber] = ["", lineNumber + 1];
      }
      line += part;
      if (line.length > maxLineLength)
        throw new ZabraError(
          `line ${lineNumber} exceeds the limit of ${maxLineLength / 1e6} million characters`,
          "check that the input is a file of commands",
          { code: "UNREADABLE_FILE" },
        );
    }
    if (text !== "") isAfterCr = text.endsWith("\r");
  }
  if (line !== "") yield getLine();
}

function checkLine(line: string, lineNumber: number): string {
  // To zkCli, a comment is an unknown command, which does not end the script.
  if (/^\s*#/.test(assertNoNul(line, lineNumber))) return line;
  return assertDecodable(line, lineNumber, "save the file as UTF-8. To store U+FFFD itself, use set -b");
}

async function* decodeChunks(input: AsyncIterable<Uint8Array | string>): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  let bytes = Buffer.alloc(0);
  for await (const chunk of input) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk)]);
    // A byte order mark can arrive in two chunks.
    if (decoder === undefined && bytes.length < 2) continue;
    yield (decoder ??= createTextDecoder(bytes)).decode(bytes, { stream: true });
    bytes = Buffer.alloc(0);
  }
  yield (decoder ?? createTextDecoder(bytes)).decode(bytes);
}
