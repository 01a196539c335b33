import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { errorCode } from "../../core/thrown.ts";
import { portClaims } from "../../server/config/configuredPorts.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { addressesToListenOn } from "../../server/net/hostAddresses.ts";
import { checkPortOverlap } from "../../server/net/portGuard.ts";
import type { Finding } from "./diagnosis.ts";

/**
 * Reports the server's ports that another process is using. Call this only when the server is not running.
 */
export async function portFindings(config: ServerConfig): Promise<Finding[]> {
  const { ensemble, disk } = config;
  const findings: Finding[] = [];
  for (const { host, port, setting } of portClaims(config)) {
    const addresses = await addressesToListenOn(host).catch(() => []);
    let isTaken = false;
    for (const address of addresses) isTaken ||= await isInUse(address, port);
    if (!isTaken) continue;
    findings.push({
      kind: "port",
      weight: "refused",
      cause: `${setting}: another program uses port ${port}`,
      loss: "nothing",
      next:
        `see who it is, and stop it or choose another port: ${formatListenerCommand(port)}` +
        (/server\.\d+=/.test(setting) && ensemble !== null
          ? `; if it is another member, both have the myid ${ensemble.sid}: correct ${join(disk.dataDir, "myid")} of one`
          : ""),
    });
  }
  return findings;
}

/** Checks whether a port is in use by briefly listening on it, as the server would. */
async function isInUse(address: string | null, port: number): Promise<boolean> {
  const server = createServer((socket) => socket.destroy());
  try {
    await checkPortOverlap(address, port);
    await once(server.listen({ host: address ?? undefined, port, exclusive: true }), "listening");
  } catch (error) {
    return errorCode(error) === "EADDRINUSE";
  }
  await once(server.close(), "close");
  return false;
}

function formatListenerCommand(port: number): string {
  if (process.platform === "linux") return `ss -ltnp 'sport = :${port}'`;
  return process.platform === "win32"
    ? `netstat -ano | findstr :${port}`
    : `lsof -nP -iTCP:${port} -sTCP:LISTEN`;
}
