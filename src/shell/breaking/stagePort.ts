import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import type { Stage, StageDoor } from "./stageDoor.ts";

/** The open port of a stage. */
export interface StagePort {
  /** For `PagePlace.breaking`. */
  readonly url: string;
  /** Takes a connection to a console whose servers are all stopped or paused, and answers with the page. */
  readonly standIn: (socket: Socket) => void;
  close(): void;
}

const connectionsMax = 100;

/** Opens any free port of the loopback. What answers there is loaded with the first connection. */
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
