import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { setImmediate } from "../../node/realTime.ts";
import { Fifo } from "../../util/fifo.ts";

/**
 * Queue of responses waiting to generate their next chunk. Only one chunk is generated per event-loop
 * iteration, across all clients.
 */
const pendingResponses = new Fifo<() => void>();

function enqueue(callback: () => void): void {
  pendingResponses.push(callback);
  if (pendingResponses.length === 1) setImmediate(runNext);
}

function runNext(): void {
  const callback = pendingResponses.shift();
  if (pendingResponses.length > 0) setImmediate(runNext);
  callback?.();
}

/** Resolves when the caller may generate the next chunk of its response. */
export function waitForChunkSlot(): Promise<void> {
  return new Promise(enqueue);
}

/**
 * Writes text that is generated in chunks (see `joinIntoChunks`) to a socket or an HTTP response. Each
 * event-loop iteration generates one chunk, and only after the previous chunk has drained. The first chunk is
 * written immediately, unless other responses are queued.
 *
 * Calls `onComplete` after the last chunk. If either side closes the connection, stops without calling
 * `onComplete`. The caller is responsible for timing out slow clients.
 */
export function sendChunks(
  output: Writable,
  chunks: Generator<string, string>,
  onComplete: () => void,
): void {
  // A client may half-close the connection after sending its request, as in `echo wchc | ncat`.
  if (output instanceof Socket) output.allowHalfOpen = true;
  let isStopped = false;
  const stop = (): void => {
    isStopped = true;
    chunks.return("");
  };
  const writeNextChunk = (): void => {
    // An HTTP response stays `writable` after its client has disconnected.
    if (isStopped || output.destroyed || !output.writable) return stop();
    const { value, done } = chunks.next();
    const canContinue = value === "" || output.write(value);
    if (done === true) {
      output.off("close", stop);
      onComplete();
    } else if (canContinue) enqueue(writeNextChunk);
    else output.once("drain", () => enqueue(writeNextChunk));
  };
  output.once("close", stop);
  if (pendingResponses.length === 0) writeNextChunk();
  else enqueue(writeNextChunk);
}
