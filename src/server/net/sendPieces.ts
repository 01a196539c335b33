import { Socket } from "node:net";
import type { Writable } from "node:stream";
import { Fifo } from "../../core/fifo.ts";
import { setImmediate } from "../../node/realTime.ts";

/**
 * Responses in progress. Each event-loop iteration generates a single chunk, regardless of the number of
 * clients.
 */
const waiting = new Fifo<() => void>();

function waitForTurn(goOn: () => void): void {
  waiting.push(goOn);
  if (waiting.length === 1) setImmediate(nextTurn);
}

function nextTurn(): void {
  const goOn = waiting.shift();
  if (waiting.length > 0) setImmediate(nextTurn);
  goOn?.();
}

/** Resolves when the caller may generate the next chunk of its response. */
export function nextPieceTurn(): Promise<void> {
  return new Promise(waitForTurn);
}

/**
 * Writes text that is generated in chunks (see `inPieces`) to a socket or an HTTP response. Each event-loop
 * iteration generates one chunk, and only after the previous one has drained. A single-chunk text is written
 * immediately, unless longer texts are in progress.
 *
 * Calls `sent` after the last chunk. If either side closes the connection, stops without calling `sent`. The
 * caller is responsible for timing out slow clients.
 */
export function sendPieces(output: Writable, pieces: Generator<string, string>, sent: () => void): void {
  // A client may half-close the connection after sending its request, as in `echo wchc | ncat`.
  if (output instanceof Socket) output.allowHalfOpen = true;
  const stop = (): void => void pieces.return("");
  const goOn = (): void => {
    if (!output.writable) return stop();
    const { value, done } = pieces.next();
    const isTaken = value === "" || output.write(value);
    if (done === true) {
      output.off("close", stop);
      sent();
    } else if (isTaken) waitForTurn(goOn);
    else output.once("drain", () => waitForTurn(goOn));
  };
  output.once("close", stop);
  if (waiting.length === 0) goOn();
  else waitForTurn(goOn);
}
