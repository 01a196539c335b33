// Controls relay.py, and measures how much of a stalled connection's output has left the server.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** The relay reads at most one chunk after it has stalled. */
const relayChunkBytes = 16_384;

export interface Relay {
  /** Returns the relay's port for a server's port. */
  getPort(serverPort: number): number;
  /** Stops or resumes reading on all connections. Requests are always forwarded. */
  execute(command: "stall" | "resume"): Promise<void>;
}

/** Starts a relay, which exits together with this process. */
export async function startRelay(serverPorts: readonly number[]): Promise<Relay> {
  const program = fileURLToPath(new URL("relay.py", import.meta.url));
  const child = spawn("python3", [program, ...serverPorts.map(String)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const readLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error("relay.py has exited; see its output above");
    return line.value;
  };
  const ports: number[] = JSON.parse(await readLine());
  return {
    getPort: (serverPort) => ports[serverPorts.indexOf(serverPort)],
    async execute(command) {
      child.stdin.write(`${command}\n`);
      await readLine();
    },
  };
}

/**
 * Returns an upper bound for the output of a stalled connection that is in the kernel or in the relay.
 * Returns undefined if the kernel does not list both ends.
 */
export function countBytesInTransit(serverPort: number, clientPort: number): number | undefined {
  const table = readFileSync("/proc/net/tcp", "utf8");
  const formatAddress = (port: number): string => `\\w+:${port.toString(16).padStart(4, "0")}`;
  const findQueues = (localPort: number, remotePort: number): RegExpExecArray | null =>
    new RegExp(`${formatAddress(localPort)} ${formatAddress(remotePort)} 01 (\\w+):(\\w+)`, "i").exec(table);
  const sendQueue = findQueues(serverPort, clientPort)?.[1];
  const receiveQueue = findQueues(clientPort, serverPort)?.[2];
  if (sendQueue === undefined || receiveQueue === undefined) return undefined;
  return Number.parseInt(sendQueue, 16) + Number.parseInt(receiveQueue, 16) + relayChunkBytes;
}
