import { formatHex, toHexString } from "../../../../protocol/zxidAndHex.ts";
import { formatJavaDouble } from "../../../core/jvm/doubles.ts";
import { iterateInJavaMapOrder, iterateSortedLongs } from "../../../core/jvm/iterationOrder.ts";
import { FULL_VERSION } from "../../../core/metrics/apacheVersion.ts";
import { dumpMonitor } from "../../../core/metrics/mntr.ts";
import type {
  ConnectionView,
  EphemeralsView,
  ExpiryView,
  ServerView,
  SessionsView,
} from "../../../core/metrics/serverView.ts";
import type { TraceMask } from "../../../core/requests/telemetry/requestTracing.ts";
import { escapeInvisible } from "../../../util/escapeInvisible.ts";
import { formatEnvi } from "./environment.ts";
import { formatJavaDate } from "./javaDate.ts";
import {
  parseWhitelist,
  TELNET_CLOSE,
  type ClientCommand,
  type FourLetterCommand,
} from "./namesAndWhitelist.ts";
import { mapToLines, type Lines } from "./textChunks.ts";

/**
 * Runs `conf`, which prints the effective settings and any ensemble membership. The membership has no
 * trailing newline.
 */
function runConf(view: ServerView): string {
  const settings = view.getConf();
  const lines = [
    `clientPort=${settings.clientPort}`,
    `secureClientPort=${settings.secureClientPort}`,
    `dataDir=${settings.dataDir}`,
    `dataDirSize=${view.getDataDirSize()}`,
    `dataLogDir=${settings.dataLogDir}`,
    `dataLogSize=${view.getLogDirSize()}`,
    `tickTime=${settings.tickTime}`,
    `maxClientCnxns=${settings.maxClientCnxns}`,
    `minSessionTimeout=${settings.minSessionTimeout}`,
    `maxSessionTimeout=${settings.maxSessionTimeout}`,
    `clientPortListenBacklog=${settings.clientPortListenBacklog}`,
    `serverId=${settings.serverId}`,
  ];
  const { quorum } = settings;
  if (quorum === null) return `${lines.join("\n")}\n`;
  lines.push(
    `initLimit=${quorum.initLimit}`,
    `syncLimit=${quorum.syncLimit}`,
    `electionAlg=${quorum.electionAlg}`,
    `electionPort=${quorum.electionPorts.join("|")}`,
    `quorumPort=${quorum.quorumPorts.join("|")}`,
    `peerType=${quorum.peerType}`,
  );
  if (quorum.membership === null) return `${lines.join("\n")}\n`;
  lines.push("membership: ", quorum.membership);
  return lines.join("\n");
}

/** Runs `mntr`, which lists all metrics, one per line, with a tab between name and value. */
function* runMntr(view: ServerView): Generator<string> {
  let text = "";
  const appendLine = (name: string, value: string | number | bigint): void => {
    text += `zk_${escapeInvisible(name)}\t${value}\n`;
  };
  const steps = dumpMonitor(view, {
    writeString: appendLine,
    writeInteger: appendLine,
    writeDouble: (name, value) => appendLine(name, formatJavaDouble(value)),
  });
  for (const step of steps) {
    yield text;
    yield step ?? "";
    text = "";
  }
  yield text;
}

/** Runs `srst`, which resets the server statistics. */
function runSrst(view: ServerView): string {
  view.stats.reset();
  view.proposalStats?.reset();
  return "Server stats reset.\n";
}

/** Runs `srvr`, which prints a summary of the server. */
function runSrvr(view: ServerView): string {
  return `${formatHeader(view)}${formatSummary(view)}`;
}

/** Returns the header lines shared by `srvr` and `stat`. */
function formatHeader(view: ServerView): string {
  const readOnlyLine = view.mode === "read-only" ? "READ-ONLY mode; serving only read-only clients\n" : "";
  return `Zookeeper version: ${FULL_VERSION}\n${readOnlyLine}`;
}

/** Returns the server summary shared by `srvr` and `stat`. */
function formatSummary(view: ServerView): string {
  const { stats } = view;
  const { requestLatency } = stats;
  const proposalLine =
    view.proposalStats === null ? "" : `Proposal sizes last/min/max: ${view.proposalStats.format()}\n`;
  return (
    `Latency min/avg/max: ${requestLatency.min}/${formatJavaDouble(requestLatency.avg)}/${requestLatency.max}\n` +
    `Received: ${stats.packetsReceived}\nSent: ${stats.packetsSent}\nConnections: ${view.connectionCount}\n` +
    `Outstanding: ${view.outstandingRequests}\nZxid: ${formatHex(view.lastProcessedZxid)}\n` +
    `Mode: ${view.mode ?? "null"}\nNode count: ${view.nodeCount}\n${proposalLine}`
  );
}

/** Runs `stat`, which prints a summary of the server and its connections. */
function* runStat(view: ServerView): Generator<string> {
  yield `${formatHeader(view)}Clients:\n`;
  yield* mapToLines(view.getConnections(), (connection) => `${formatConnection(connection, true)}\n`);
  yield `\n${formatSummary(view)}`;
}

/** Runs `cons`, which lists the open connections with their statistics. */
export function* runCons(view: ServerView): Generator<string> {
  yield* mapToLines(view.getConnections(), (connection) => `${formatConnection(connection, false)}\n`);
  yield "\n";
}

/** Runs `crst`, which resets the statistics of all connections. */
function runCrst(view: ServerView): string {
  view.resetConnectionStats();
  return "Connection stats reset.\n";
}

/**
 * Formats a connection for `stat` (brief) or `cons`, without a trailing newline
 * (ServerCnxn.dumpConnectionInfo).
 */
function formatConnection(connection: ConnectionView, isBrief: boolean): string {
  const { stats } = connection;
  const line =
    ` /${connection.remoteAddress}:${connection.remotePort}[${connection.interestOps}]` +
    `(queued=${connection.outstandingRequests},recved=${stats.packetsReceived},sent=${stats.packetsSent}`;
  return isBrief || connection.sessionId === 0n ? `${line})` : `${line}${formatSessionFields(connection)})`;
}

function formatSessionFields(connection: ConnectionView): string {
  const { stats } = connection;
  const lastCxid = stats.lastCxid < 0 ? "" : `,lcxid=0x${stats.lastCxid.toString(16)}`;
  return (
    `,sid=${formatHex(connection.sessionId)},lop=${stats.lastOp ?? "null"},est=${connection.establishedMs}` +
    `,to=${connection.sessionTimeoutMs}${lastCxid},lzxid=${formatHex(stats.lastZxid)}` +
    `,lresp=${stats.lastResponseTimeMs},llat=${stats.lastLatencyMs}` +
    `,minlat=${stats.minLatencyMs},avglat=${stats.avgLatencyMs},maxlat=${stats.maxLatencyMs}`
  );
}

/** Runs `dump`, which lists sessions and connections by expiry time, and ephemeral nodes by session. */
function* runDump(view: ServerView): Generator<string> {
  yield "SessionTracker dump:\n";
  yield* formatSessions(view.getSessions());
  yield "ephemeral nodes dump:\n";
  yield* formatEphemerals(view.getEphemeralsBySession());
  yield "Connections dump:\nConnections ";
  yield* formatExpiryQueue(
    view.getConnectionsByExpiry(),
    (connection) =>
      `ip: /${connection.remoteAddress}:${connection.remotePort} sessionId: ${formatHex(connection.sessionId)}`,
  );
}

function* formatSessions({ local, global }: SessionsView): Generator<string> {
  const formatId = (sessionId: bigint): string => formatHex(sessionId);
  if (local !== null) {
    yield "Local Session ";
    yield* formatExpiryQueue(local, formatId);
  }
  if ("buckets" in global) {
    yield local === null ? "Session " : "Global Session ";
    yield* formatExpiryQueue(global, formatId);
    return;
  }
  const { timeoutMsBySession } = global;
  yield `Global Sessions(${timeoutMsBySession.size}):\n`;
  yield* mapToLines(iterateSortedLongs(timeoutMsBySession.keys()), (sessionId) => {
    const timeoutMs = timeoutMsBySession.get(sessionId);
    return timeoutMs === undefined ? "" : `${formatId(sessionId)}\t${timeoutMs}ms\n`;
  });
}

function* formatExpiryQueue<T>(
  { buckets, elementCount }: ExpiryView<T>,
  formatElement: (element: T) => string,
): Generator<string> {
  yield `Sets (${buckets.length})/(${elementCount}):\n`;
  for (const { timeMs, elements } of buckets) {
    yield `${elements.length} expire at ${formatJavaDate(timeMs)}:\n`;
    // Let the event loop run, because looking up the time zone name is slow.
    yield "";
    yield* mapToLines(elements, (element) => `\t${formatElement(element)}\n`);
  }
}

function* formatEphemerals(pathsBySession: EphemeralsView): Generator<string> {
  yield `Sessions with Ephemerals (${pathsBySession.size}):\n`;
  for (const sessionId of iterateInJavaMapOrder(pathsBySession, "ConcurrentHashMap")) {
    const paths = sessionId === undefined ? undefined : pathsBySession.get(sessionId);
    if (sessionId === undefined || paths === undefined) {
      yield "";
      continue;
    }
    yield `${formatHex(sessionId)}:\n`;
    yield* mapToLines(paths, (path) => `\t${escapeInvisible(path)}\n`);
  }
}

/** Runs `wchc`, which lists the watched paths of each session. */
function* runWchc(view: ServerView): Generator<string> {
  for (const { sessionId, paths } of view.getWatches().pathsBySession) {
    yield `${formatHex(sessionId)}\n`;
    yield* mapToLines(paths, (path) => `\t${escapeInvisible(path)}\n`);
  }
  yield "\n";
}

/** Runs `wchp`, which lists the sessions watching each path. */
function* runWchp(view: ServerView): Generator<string> {
  for (const entry of view.getWatches().sessionsByPath) {
    if (entry === undefined) {
      yield "";
      continue;
    }
    const [path, sessionIds] = entry;
    yield `${escapeInvisible(path)}\n`;
    for (const sessionId of sessionIds) yield `\t${formatHex(sessionId)}\n`;
  }
  yield "\n";
}

const NOT_SERVING_MESSAGE = "This ZooKeeper instance is not currently serving requests";
/** Length of the `stmk` argument, a signed big-endian 64-bit trace mask. */
const TRACE_MASK_BYTES = 8;
/**
 * Number of characters that ZooKeeper writes to the socket at a time. Each write counts as one sent packet.
 */
const CHARS_PER_PACKET = 8192;

/**
 * Options for the four-letter commands. `whitelist` is the value of `4lw.commands.whitelist`, or null if it
 * is not set.
 */
export interface FourLetterOptions {
  readonly whitelist: string | null;
  readonly isReadOnlyModeEnabled: boolean;
  readonly traceMask: TraceMask;
  /** Returns true if `mntr` should currently be allowed regardless of the whitelist. */
  readonly isMntrAllowed?: () => boolean;
  /** Returns the response to `hlth`. */
  readonly getHealth: () => object;
}

/**
 * Executes four-letter commands. The caller closes the connection after every response, even an empty one.
 */
export class FourLetterCommands {
  readonly #enabledCommands: ReadonlySet<string>;
  readonly #traceMask: TraceMask;
  readonly #isMntrAllowed: (() => boolean) | undefined;
  readonly #getHealth: () => object;

  constructor(options: FourLetterOptions) {
    this.#enabledCommands = parseWhitelist(options.whitelist, options.isReadOnlyModeEnabled);
    this.#traceMask = options.traceMask;
    this.#isMntrAllowed = options.isMntrAllowed;
    this.#getHealth = options.getHealth;
  }

  /**
   * Returns the number of argument bytes to read before executing a command: 8 for stmk if it is enabled,
   * otherwise 0.
   */
  getArgumentLength(command: ClientCommand): number {
    return command === "stmk" && this.#enabledCommands.has(command) ? TRACE_MASK_BYTES : 0;
  }

  /**
   * Executes a command and returns the response lines. Side effects happen immediately, but the lines may be
   * generated lazily. If all commands are enabled, returns null for the telnet interrupt sequence, and the
   * caller then closes the connection without a response.
   */
  execute(
    command: ClientCommand,
    view: ServerView | { readonly mode: null },
    argument: Uint8Array = new Uint8Array(0),
  ): Lines | null {
    const isEnabled =
      this.#enabledCommands.has(command) ||
      command === "hlth" ||
      (command === "mntr" && this.#isMntrAllowed?.() === true);
    if (!isEnabled) return [`${command} is not executed because it is not in the whitelist.\n`];
    if (command === TELNET_CLOSE) return null;
    const output = this.#dispatch(command, view, argument);
    return typeof output === "string" ? [output] : output;
  }

  #dispatch(
    command: FourLetterCommand,
    view: ServerView | { readonly mode: null },
    argument: Uint8Array,
  ): string | Lines {
    switch (command) {
      // Confirms that the process is running, but not that it is serving clients.
      case "ruok":
        return "imok";
      case "envi":
        return formatEnvi();
      case "hlth":
        return `${JSON.stringify(this.#getHealth())}\n`;
      // Clients send `isro` to find a read-write server.
      case "isro":
        return view.mode === null ? "null" : view.mode === "read-only" ? "ro" : "rw";
      case "stmk":
        this.#traceMask.value = parseTraceMask(argument);
        return this.#traceMask.value.toString();
      case "gtmk":
        return this.#traceMask.value.toString();
      default:
        // In ZooKeeper, `hash` is the only command whose error message has no trailing newline.
        if (view.mode === null) return command === "hash" ? NOT_SERVING_MESSAGE : `${NOT_SERVING_MESSAGE}\n`;
        return executeServingCommand(command, view);
    }
  }
}

type ServingCommand = Exclude<FourLetterCommand, "ruok" | "envi" | "hlth" | "isro" | "gtmk" | "stmk">;

function executeServingCommand(command: ServingCommand, view: ServerView): string | Lines {
  switch (command) {
    case "conf":
      return runConf(view);
    case "cons":
      return runCons(view);
    case "crst":
      return runCrst(view);
    case "dirs":
      return `datadir_size: ${view.getDataDirSize()}\nlogdir_size: ${view.getLogDirSize()}\n`;
    case "dump":
      return runDump(view);
    case "hash":
      return view.digestLog
        .map(({ zxid, digest }) => `${toHexString(zxid)}: ${BigInt.asIntN(64, digest)}\n`)
        .join("");
    case "mntr":
      return runMntr(view);
    case "srst":
      return runSrst(view);
    case "srvr":
      return runSrvr(view);
    case "stat":
      return runStat(view);
    case "wchc":
      return runWchc(view);
    case "wchp":
      return runWchp(view);
    case "wchs": {
      const { connections, paths, watches } = view.getWatchCounts();
      return `${connections} connections watching ${paths} paths\nTotal watches:${watches}\n`;
    }
  }
}

function parseTraceMask(argument: Uint8Array): bigint {
  return new DataView(argument.buffer, argument.byteOffset, argument.byteLength).getBigInt64(0);
}

/**
 * Returns the number of packets that ZooKeeper adds to `zk_packets_sent` for a four-letter command response.
 * The command itself counts as one received packet of 4 bytes before it is executed.
 */
export function countResponsePackets(response: { readonly length: number }): number {
  return Math.ceil(response.length / CHARS_PER_PACKET);
}
