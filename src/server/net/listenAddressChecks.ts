import { createSocket } from "node:dgram";
import { connect, isIPv6 } from "node:net";
import { networkInterfaces } from "node:os";
import { clearTimeout, setImmediate, setTimeout } from "../../node/realTime.ts";
import { resolveListenAddresses } from "./addresses.ts";
import { addressUnavailableCodes, getSystemErrorCode, type PortSpec } from "./listenErrors.ts";

/** On many systems, binding a port below this number requires privileges. */
const firstUnprivilegedPort = 1024;

/**
 * Checks whether this process could listen on an address, regardless of which ports are in use. Briefly binds
 * UDP sockets, which is invisible to clients. Rejects with the error that listening would produce, such as an
 * unknown host name, a non-local address, or a privileged port.
 */
export async function probeAddress({ host, port }: Pick<PortSpec, "host" | "port">): Promise<void> {
  const hosts = await resolveListenAddresses(host);
  const addressErrors: unknown[] = [];
  for (const address of hosts) {
    try {
      await bindUdp(address, port < firstUnprivilegedPort ? port : 0);
    } catch (error) {
      const code = getSystemErrorCode(error);
      if (code === "EACCES") throw error;
      if (addressUnavailableCodes.has(code)) addressErrors.push(error);
    }
  }
  // As with a real listener, one usable address is enough.
  if (addressErrors.length === hosts.length) throw addressErrors[0];
}

function bindUdp(address: string | null, port: number): Promise<void> {
  const socket = createSocket({ type: address !== null && isIPv6(address) ? "udp6" : "udp4" });
  return new Promise((resolve, reject) => {
    socket.once("error", (error) => {
      socket.close();
      reject(error);
    });
    socket.bind({ port, address: address ?? undefined, exclusive: true }, () =>
      socket.close(() => resolve()),
    );
  });
}

/**
 * Local connections are accepted immediately, so a short timeout is enough. The timeout is needed because
 * Windows takes two seconds to refuse a connection to a non-loopback address.
 */
const connectTimeoutMs = 100;

/**
 * Rejects with EADDRINUSE if a listener already accepts connections at a host and port. Probes by connecting,
 * because binding the wildcard address would trigger a firewall prompt.
 *
 * @param host Null for all addresses of the machine.
 */
export async function rejectIfListening(host: string | null, port: number): Promise<void> {
  const candidates = (await resolveListenAddresses(host)).flatMap(
    (address) => address ?? listLocalAddresses(),
  );
  const results = await Promise.all(candidates.map((candidate) => isListening(candidate, port)));
  const addressInUse = candidates.find((_, index) => results[index]);
  if (addressInUse === undefined) return;
  throw Object.assign(new Error(`listen EADDRINUSE: address already in use ${addressInUse}:${port}`), {
    code: "EADDRINUSE",
    syscall: "listen",
    address: addressInUse,
    port,
  });
}

function listLocalAddresses(): string[] {
  try {
    return Object.values(networkInterfaces()).flatMap((interfaceAddresses = []) =>
      interfaceAddresses.map(({ address }) => address),
    );
  } catch {
    // Some sandboxes forbid listing interfaces.
    return ["127.0.0.1", "::1"];
  }
}

function isListening(address: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    // Setting `localAddress` keeps the probe on this machine, because a non-local address cannot be bound.
    const socket = connect({ host: address, port, localAddress: address });
    const finish = (result: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(result);
    };
    // After a long task, timers run before pending I/O. `setImmediate` lets a `connect` event arrive first.
    const timer = setTimeout(() => setImmediate(() => finish(false)), connectTimeoutMs);
    socket.on("error", () => finish(false));
    // Ignore a TCP self-connection, which occurs if the system picks the target port as the source port.
    socket.on("connect", () => finish(socket.localPort !== port));
  });
}
