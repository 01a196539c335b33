import { readSync } from "node:fs";
import type { Socket } from "node:net";
import { basename } from "node:path";
import { slowDiskDelayMs } from "../../console/messages/faults.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import type { FileHandle, FileSystem } from "../../core/storage/fileSystem.ts";
import { setTimeout } from "../../node/realTime.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import * as durable from "../../server/disk/diskBackend.ts";
import { createFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { createTransport, type PeerTransport } from "../../server/peers/transport.ts";
import { ServerClock } from "../../server/runtime/time/clock.ts";
import { Server, type ServerDeps } from "../../server/server.ts";
import type { TestHooks } from "../../server/testHooks.ts";
import { getErrorCode } from "../../util/errorInspection.ts";

/**
 * The faults injected into a member of `zabra ensemble`. The parent process resends this state after every
 * change.
 */
export interface MemberFaults {
  /** The fault controller's WebSocket URL, sent to the console as `ConsoleEnvironment.breaking`. */
  readonly url: string;
  readonly hasSlowDisk: boolean;
  /** Quorum and election ports of the members that this member is partitioned from. */
  readonly blockedPorts: readonly number[];
}

/**
 * A message from the parent process. After `pause`, the member blocks until a byte arrives on its standard
 * input.
 */
export type ParentMessage = MemberFaults | "pause";

/**
 * Starts a server controlled by the parent `zabra ensemble` process. The ZABRA_STAGE environment variable
 * contains the initial `MemberFaults`.
 */
export async function runServer(config: ServerConfig, deps: ServerDeps): Promise<Server> {
  let faults: MemberFaults = JSON.parse(process.env["ZABRA_STAGE"] ?? "");
  const dialedSockets = new Map<Socket, number>();
  process.on("message", (message: ParentMessage) => {
    if (message === "pause") return blockUntilResumed();
    faults = message;
    for (const [socket, port] of dialedSockets) if (faults.blockedPorts.includes(port)) socket.destroy();
  });
  const disk: typeof durable = {
    ...durable,
    createStorage(diskConfig, events, onSync, logs) {
      const fileSystem = createFileSystem((message) => events.warn(message));
      return durable.createStorage(
        diskConfig,
        events,
        onSync,
        logs,
        withSlowSync(fileSystem, () => faults.hasSlowDisk),
      );
    },
  };
  const { ensemble } = config;
  const transport =
    ensemble === null
      ? null
      : await createTransport(ensemble, deps.log, () => getMemberHosts(ensemble), config.disk);
  if (transport !== null)
    interceptDials(transport, dialedSockets, (port) => faults.blockedPorts.includes(port));
  const testHooks: TestHooks = {
    clock: new ServerClock(),
    disk,
    transport,
    isHttpOnDemand: false,
    getFaultControllerUrl: () => faults.url,
    onCreate: () => undefined,
    wrapClient: (client) => client,
    configureCore: (options, clock) => ({ options, clock }),
    onRoleStart: () => undefined,
  };
  const server = new Server(config, config.disk.memoryOnly ? null : disk, { ...deps, testHooks });
  await server.start();
  return server;
}

function getMemberHosts({ config }: EnsembleConfig): string[] {
  return Array.from(config.servers.values()).flatMap(({ addresses }) => addresses.map(({ host }) => host));
}

/** Blocks the process until the parent writes a byte or exits. */
function blockUntilResumed(): void {
  try {
    readSync(0, Buffer.alloc(1));
  } catch (error) {
    // A signal interrupted the read. Keep blocking; the signal is handled after the pause.
    if (getErrorCode(error) === "EINTR") blockUntilResumed();
  }
}

/** Wraps a file system so that transaction log syncs complete with a delay while `isSlow` returns true. */
function withSlowSync(fileSystem: FileSystem, isSlow: () => boolean): FileSystem {
  const delayIfSlow = (done: (error: Error | null) => void): typeof done =>
    isSlow() ? (error) => setTimeout(() => done(error), slowDiskDelayMs) : done;
  return {
    ...fileSystem,
    async open(path, mode) {
      const file = await fileSystem.open(path, mode);
      if (parseLogName(basename(path)) === null) return file;
      const [datasync, { writeAndSync }] = [file.datasync.bind(file), file];
      return Object.assign(file, {
        datasync: (done) => datasync(delayIfSlow(done)),
        writeAndSync:
          writeAndSync && ((bytes, position, done) => writeAndSync(bytes, position, delayIfSlow(done))),
      } satisfies Partial<FileHandle>);
    },
  };
}

/**
 * Tracks a transport's open outgoing sockets and their target ports in `dialedSockets`. Connection attempts
 * to a partitioned port fail.
 */
function interceptDials(
  transport: PeerTransport,
  dialedSockets: Map<Socket, number>,
  isBlocked: (port: number) => boolean,
): void {
  const originalDial = transport.dial.bind(transport);
  transport.dial = (target, timeoutMs, { onReady, onError }) => {
    const failDial = (): void => onError("the link is blocked by an injected network partition", "info");
    if (isBlocked(target.port)) {
      const timer = setTimeout(failDial, 0);
      return () => timer.close();
    }
    return originalDial(target, timeoutMs, {
      onError,
      onReady(socket) {
        if (isBlocked(target.port)) {
          socket.destroy();
          return failDial();
        }
        dialedSockets.set(socket, target.port);
        socket.once("close", () => dialedSockets.delete(socket));
        onReady(socket);
      },
    });
  };
}
