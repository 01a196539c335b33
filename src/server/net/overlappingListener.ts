import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import { addressesToListenOn } from "./hostAddresses.ts";

/**
 * Local connections are accepted immediately, but Windows takes two seconds to refuse one, except on
 * loopback.
 */
const connectTimeoutMs = 100;

/**
 * Rejects with EADDRINUSE if a listener already accepts connections at a host and port. This connects
 * instead of binding the wildcard address as a test, which would trigger a firewall prompt.
 *
 * @param host Null for all addresses of the machine.
 */
export async function rejectIfListening(host: string | null, port: number): Promise<void> {
  const candidates = (await addressesToListenOn(host)).flatMap((address) => address ?? listLocalAddresses());
  const results = await Promise.all(candidates.map((candidate) => isListening(candidate, port)));
  const taken = candidates.find((_, index) => results[index]);
  if (taken === undefined) return;
  throw Object.assign(new Error(`listen EADDRINUSE: address already in use ${taken}:${port}`), {
    code: "EADDRINUSE",
    syscall: "listen",
    address: taken,
    port,
  });
}

function listLocalAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  } catch {
    // Some sandboxes forbid listing interfaces.
    return ["127.0.0.1", "::1"];
  }
}

function isListening(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    // The source address keeps the probe on this machine: binding it fails if the address is not local.
    const socket = connect({ host: address, port, localAddress: address });
    const finish = (result: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    // After a long task, timers run before pending I/O. The immediate lets the connection be reported first.
    const timer = setTimeout(() => setImmediate(() => finish(false)), connectTimeoutMs);
    socket.on("error", () => finish(false));
    // A socket connects to itself if the system picks the target port as its source port.
    socket.on("connect", () => finish(socket.localPort !== port));
  });
}
