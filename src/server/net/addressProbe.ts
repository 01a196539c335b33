import { createSocket } from "node:dgram";
import { isIPv6 } from "node:net";
import { addressesToListenOn } from "./hostAddresses.ts";
import { absentCodes, systemCode, type WantedPort } from "./listenRefusal.ts";

/** On many systems, binding a port below this number requires privileges. */
const portsOfAll = 1024;

/**
 * Checks whether this process could listen on an address, regardless of which ports are in use. Briefly binds
 * UDP sockets, which is invisible to clients. Rejects with the error that listening would produce, such as an
 * unknown host name, a non-local address, or a privileged port.
 */
export async function probeAddress({ host, port }: Pick<WantedPort, "host" | "port">): Promise<void> {
  const hosts = await addressesToListenOn(host);
  const absent: unknown[] = [];
  for (const address of hosts) {
    try {
      await bindUdp(address, port < portsOfAll ? port : 0);
    } catch (error) {
      const code = systemCode(error);
      if (code === "EACCES") throw error;
      if (absentCodes.has(code)) absent.push(error);
    }
  }
  // As with a real listener, one usable address is enough.
  if (absent.length === hosts.length) throw absent[0];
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
