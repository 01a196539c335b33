import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import type { Stage, StageDoor } from "./stageDoor.ts";

/** A fault controller's listener. */
export interface StagePort {
  /** The value for `PagePlace.breaking`. */
  readonly url: string;
  /** Serves the console page on a connection that arrives while all servers are stopped or paused. */
  readonly standIn: (socket: Socket) => void;
  close(): void;
}

const connectionsMax = 100;

/** Listens on a free loopback port. The connection handler is loaded lazily on the first connection. */
export async function openStagePort(stage: Stage): Promise<StagePort> {
  const path = `/${randomBytes(16).toString("hex")}`;
  const sockets = new Set<Socket>();
  let door: Promise<StageDoor> | null = null;
  const opened = (): Promise<StageDoor> =>
    (door ??= import("./stageDoor.ts").then(({ StageDoor: Door }) => new Door(stage, path)));
  const listener = createServer((socket) => {
    sockets.add(socket);
    socket.once("close", () => sockets.delete(socket));
    socket.on("error", () => undefined);
    void opened().then((each) => each.accept(socket));
  });
  listener.maxConnections = connectionsMax;
  await once(listener.listen(0, "127.0.0.1"), "listening");
  const address = listener.address();
  return {
    url: `ws://127.0.0.1:${typeof address === "object" ? address?.port : 0}${path}`,
    standIn: (socket) => void opened().then((each) => each.standIn(socket)),
    close() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
