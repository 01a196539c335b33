import { once } from "node:events";
import { connect } from "node:net";

interface CommandOptions {
  /** Bytes that follow the command, such as the trace mask of `stmk`. */
  readonly payload?: Buffer | undefined;
  /** Idle timeout. The default is 10 s, and 0 disables the timeout. */
  readonly timeoutMs?: number;
  /** If the response contains this text, closes the connection instead of waiting for the server to do so. */
  readonly closeAfter?: string;
}

/** Sends a four-letter command to a loopback port and returns the response once the connection closes. */
export async function sendFourLetterCommand(
  port: number,
  command: string,
  { payload = Buffer.alloc(0), timeoutMs = 10_000, closeAfter }: CommandOptions = {},
): Promise<string> {
  const socket = connect(port, "127.0.0.1");
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    if (closeAfter !== undefined && Buffer.concat(chunks).includes(closeAfter)) socket.destroy();
  });
  socket.setTimeout(timeoutMs, () =>
    socket.destroy(new Error(`no response to ${command} within ${timeoutMs / 1000} s`)),
  );
  socket.write(Buffer.concat([Buffer.from(command), payload]));
  await once(socket, "close");
  return Buffer.concat(chunks).toString();
}
