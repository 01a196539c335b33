import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { LazyListener } from "../../server/net/lazyListener.ts";
import type { FaultController, FaultControllerServer } from "./controllerServer.ts";

/** The port on which a fault controller accepts console connections. */
export interface FaultControllerPort {
  /** The fault controller's WebSocket URL, sent to the console as `ConsoleEnvironment.breaking`. */
  readonly url: string;
  /** Serves the console page on a connection that arrives while all servers are stopped or paused. */
  readonly serveFallback: (socket: Socket) => void;
  close(): void;
}

const maxConnections = 100;

/** Listens on a free loopback port. The connection handler is loaded lazily on the first connection. */
export async function openFaultControllerPort(controller: FaultController): Promise<FaultControllerPort> {
  let serverPromise: Promise<FaultControllerServer> | null = null;
  const loadServer = (): Promise<FaultControllerServer> =>
    (serverPromise ??= import("./controllerServer.ts").then(
      ({ FaultControllerServer: ControllerServer }) => new ControllerServer(controller, url),
    ));
  const accept = async (socket: Socket): Promise<void> => (await loadServer()).accept(socket);
  const listener = new LazyListener("127.0.0.1", 0, accept, maxConnections);
  await listener.open();
  const url = `${listener.url.replace("http:", "ws:")}/${randomBytes(16).toString("hex")}`;
  return {
    url,
    serveFallback: (socket) => void loadServer().then((server) => server.serveFallback(socket)),
    close: () => void listener.close(),
  };
}
