import { readSync } from "node:fs";
import type { Socket } from "node:net";
import { basename } from "node:path";
import { slowDiskMs } from "../../core/stats/breakForm.ts";
import { logZxid } from "../../core/storage/fileNames.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { errorCode } from "../../core/thrown.ts";
import { setTimeout } from "../../node/realTime.ts";
import type { EnsembleConfig, ServerConfig } from "../config/serverConfig.ts";
import { stageAddress } from "../console/stageAddress.ts";
import * as durable from "../disk/durableDisk.ts";
import { waitingFileSystem } from "../disk/nodeFileSystem.ts";
import { openTransport } from "../quorum/openTransport.ts";
import type { PeerTransport } from "../quorum/peerTransport.ts";
import { Server, type RunHooks } from "../server/server.ts";
import type { TestSeams } from "../server/testSeams.ts";
import { ServerClock } from "../time/serverClock.ts";

/** What is broken in a member of `zabra ensemble`. Its parent sends it again after each change. */
export interface MemberTrouble {
  /** For `PagePlace.breaking`. */
  readonly url: string;
  readonly isSlow: boolean;
  /** Quorum and election ports of the members to which its lines are cut. */
  readonly cutPorts: readonly number[];
}

/**
 * A message of the parent. After `pause`, the member stands still until a byte comes to its standard input.
 */
export type ParentMessage = MemberTrouble | "pause";

/**
 * Starts a server that obeys the `zabra ensemble` that has forked it. The variable ZABRA_STAGE has its first
 * `MemberTrouble`.
 */
export async function runServer(config: ServerConfig, hooks: RunHooks): Promise<Server> {
  let trouble: MemberTrouble = JSON.parse(process.env["ZABRA_STAGE"] ?? "");
  stageAddress.url = trouble.url;
  const dialled = new Map<Socket, number>();
  process.on("message", (message: ParentMessage) => {
    if (message === "pause") return standStill();
    trouble = message;
    for (const [socket, port] of dialled) if (trouble.cutPorts.includes(port)) socket.destroy();
  });
  const disk: typeof durable = {
    ...durable,
    openStorage(whole, events, onSync, mayWait, logs) {
      const real = waitingFileSystem(mayWait, (message) => events.warn(message));
      return durable.openStorage(
        whole,
        events,
        onSync,
        mayWait,
        logs,
        slowed(real, () => trouble.isSlow),
      );
    },
  };
  const { ensemble } = config;
  const transport =
    ensemble === null ? null : await openTransport(ensemble, hooks.log, () => hostsOf(ensemble), config.disk);
  if (transport !== null) watchDials(transport, dialled, (port) => trouble.cutPorts.includes(port));
  const seams: TestSeams = {
    clock: new ServerClock(),
    disk,
    transport,
    httpOnDemand: false,
    opened: () => undefined,
    client: (accepted) => accepted,
    core: (options, clock) => ({ options, clock }),
    began: () => undefined,
  };
  const server = new Server(config, config.disk.memoryOnly ? null : disk, { ...hooks, seams });
  await server.start();
  return server;
}

function hostsOf({ config }: EnsembleConfig): string[] {
  return Array.from(config.servers.values()).flatMap(({ addresses }) => addresses.map(({ host }) => host));
}

/** Blocks the process until its parent writes a byte, or is gone. */
function standStill(): void {
  try {
    readSync(0, Buffer.alloc(1));
  } catch (error) {
    // A signal has come, which has to wait like everything else.
    if (errorCode(error) === "EINTR") standStill();
  }
}

/** Returns the same file system, in which each sync of a log ends late while `isSlow` says so. */
function slowed(real: FileSystem, isSlow: () => boolean): FileSystem {
  return {
    ...real,
    async open(path, mode) {
      const file = await real.open(path, mode);
      if (logZxid(basename(path)) === null) return file;
      const sync = file.datasync.bind(file);
      file.datasync = (done) => sync(isSlow() ? (error) => setTimeout(() => done(error), slowDiskMs) : done);
      return file;
    },
  };
}

/**
 * Keeps the open sockets of a transport in `dialled`, with their ports. A dial to a port that is cut fails.
 */
function watchDials(
  transport: PeerTransport,
  dialled: Map<Socket, number>,
  isCut: (port: number) => boolean,
): void {
  const dial = transport.dial.bind(transport);
  transport.dial = (target, patienceMs, { ready, failed }) => {
    const fail = (): void => failed("a button of the console has cut this line", "info");
    if (isCut(target.port)) {
      const timer = setTimeout(fail, 0);
      return () => timer.close();
    }
    return dial(target, patienceMs, {
      failed,
      ready(socket) {
        if (isCut(target.port)) {
          socket.destroy();
          return fail();
        }
        dialled.set(socket, target.port);
        socket.once("close", () => dialled.delete(socket));
        ready(socket);
      },
    });
  };
}
