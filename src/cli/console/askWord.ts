import type { ClientWorld, ServerAddress } from "../../client/clientWorld.ts";
import { foreignProtocol } from "../../client/lastingFault.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";

const answerMsMax = 2000;
/** Maximum response size. The response to `cons` has one line per client. */
const answerBytesMax = 128 * 1024;

/**
 * Sends a four-letter command and resolves with the response. A long response is truncated and marked as
 * such. Rejects with the reason if there is no response.
 */
export function askWord(open: ClientWorld["open"], server: ServerAddress, word: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    const end = (reason: Error, isWhole = false): void => {
      clearTimeout(timer);
      link.drop();
      const answer = Buffer.concat(chunks).subarray(0, answerBytesMax);
      // A TLS alert is not a valid response.
      if (answer[0] === 0x15) reject(new Error(foreignProtocol(answer)));
      else if (bytes === 0) reject(reason);
      else resolve(`${answer.toString()}${isWhole ? "" : `\n(truncated: ${reason.message})`}`);
    };
    const timer = setTimeout(() => end(new Error(`no response within ${answerMsMax / 1000} s`)), answerMsMax);
    const link = open(server, {
      onBytes(chunk) {
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > answerBytesMax) end(new Error(`the response exceeds ${answerBytesMax} bytes`));
      },
      onFrame: () => undefined,
      onClosed: (reason) => end(reason, true),
    });
    link.send(Buffer.from(word));
  });
}
