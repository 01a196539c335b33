import { connect } from "node:net";

/** Error codes that prove the host is up. */
const answers = new Set(["ECONNREFUSED", "ECONNRESET"]);

/**
 * Checks whether a host responds to a connection attempt, even by refusing it. Resolves the name on every
 * call.
 */
export function isReachable(host: string, port: number, patienceMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (isThere: boolean): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.setTimeout(patienceMs, () => end(false));
    socket.once("connect", () => end(true));
    socket.on("error", (error: NodeJS.ErrnoException) => end(answers.has(error.code ?? "")));
  });
}
