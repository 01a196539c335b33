import { formatHex } from "../../../protocol/longs.ts";
import { javaDoubleText } from "../../core/stats/javaNumber.ts";
import { dumpMonitor } from "../../core/stats/mntrValues.ts";
import { FULL_VERSION } from "../../core/stats/apacheVersion.ts";
import type { ConnectionView, ServerView } from "../../core/stats/serverView.ts";
import { visibleText } from "../../core/visibleText.ts";
import { linesOf } from "./textPieces.ts";

/** `conf`: the effective settings. In an ensemble, the membership follows, without a trailing newline. */
export function conf(view: ServerView): string {
  const settings = view.conf();
  const lines = [
    `clientPort=${settings.clientPort}`,
    `secureClientPort=${settings.secureClientPort}`,
    `dataDir=${settings.dataDir}`,
    `dataDirSize=${view.dataDirSize()}`,
    `dataLogDir=${settings.dataLogDir}`,
    `dataLogSize=${view.logDirSize()}`,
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

/** `mntr`: all metrics, one per line, with a tab between name and value. */
export function* mntr(view: ServerView): Generator<string> {
  let text = "";
  const line = (name: string, value: string | number | bigint): void => {
    text += `zk_${visibleText(name)}\t${value}\n`;
  };
  const pauses = dumpMonitor(view, {
    text: line,
    integer: line,
    double: (name, value) => line(name, javaDoubleText(value)),
  });
  for (const pause of pauses) {
    yield text;
    yield pause ?? "";
    text = "";
  }
  yield text;
}

/** `srst`: resets the counters, minima and maxima of the server. */
export function srst(view: ServerView): string {
  view.stats.reset();
  view.proposalStats?.reset();
  return "Server stats reset.\n";
}

/** `srvr`: a summary of the server. */
export function srvr(view: ServerView): string {
  return `${titleLines(view)}${summaryLines(view)}`;
}

/** Returns the header lines shared by `srvr` and `stat`. */
function titleLines(view: ServerView): string {
  const readOnly = view.mode === "read-only" ? "READ-ONLY mode; serving only read-only clients\n" : "";
  return `Zookeeper version: ${FULL_VERSION}\n${readOnly}`;
}

/** Returns the summary, which `srvr` and `stat` share. */
function summaryLines(view: ServerView): string {
  const { stats } = view;
  const { requestLatency } = stats;
  const proposals =
    view.proposalStats === null ? "" : `Proposal sizes last/min/max: ${view.proposalStats.text()}\n`;
  return (
    `Latency min/avg/max: ${requestLatency.min}/${javaDoubleText(requestLatency.avg)}/${requestLatency.max}\n` +
    `Received: ${stats.packetsReceived}\nSent: ${stats.packetsSent}\nConnections: ${view.connectionCount}\n` +
    `Outstanding: ${view.outstandingRequests}\nZxid: ${formatHex(view.lastProcessedZxid)}\n` +
    `Mode: ${view.mode ?? "null"}\nNode count: ${view.nodeCount}\n${proposals}`
  );
}

/** `stat`: a summary of the server and of its connections. */
export function* stat(view: ServerView): Generator<string> {
  yield `${titleLines(view)}Clients:\n`;
  yield* linesOf(view.connections(), (connection) => `${connectionLine(connection, true)}\n`);
  yield `\n${summaryLines(view)}`;
}

/** `cons`: the open connections with all their counters. */
export function* cons(view: ServerView): Generator<string> {
  yield* linesOf(view.connections(), (connection) => `${connectionLine(connection, false)}\n`);
  yield "\n";
}

/** `crst`: resets the counters of all connections. */
export function crst(view: ServerView): string {
  view.resetConnectionStats();
  return "Connection stats reset.\n";
}

/**
 * Formats a connection for `stat` (brief) or `cons`, without a trailing newline
 * (ServerCnxn.dumpConnectionInfo).
 */
function connectionLine(connection: ConnectionView, brief: boolean): string {
  const { stats } = connection;
  const line =
    ` /${connection.remoteAddress}:${connection.remotePort}[${connection.interestOps}]` +
    `(queued=${connection.outstandingRequests},recved=${stats.packetsReceived},sent=${stats.packetsSent}`;
  return brief || connection.sessionId === 0n ? `${line})` : `${line}${sessionPart(connection)})`;
}

function sessionPart(connection: ConnectionView): string {
  const { stats } = connection;
  const lastCxid = stats.lastCxid < 0 ? "" : `,lcxid=0x${stats.lastCxid.toString(16)}`;
  return (
    `,sid=${formatHex(connection.sessionId)},lop=${stats.lastOp ?? "null"},est=${connection.establishedMs}` +
    `,to=${connection.sessionTimeoutMs}${lastCxid},lzxid=${formatHex(stats.lastZxid)}` +
    `,lresp=${stats.lastResponseTimeMs},llat=${stats.lastLatencyMs}` +
    `,minlat=${stats.minLatencyMs},avglat=${stats.avgLatencyMs},maxlat=${stats.maxLatencyMs}`
  );
}
