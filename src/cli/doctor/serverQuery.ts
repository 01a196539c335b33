import { OpCode } from "../../../protocol/opcodes.ts";
import type { GetDataResponse } from "../../../protocol/records/client.ts";
import {
  settingsReportPath,
  type ReportedSettings,
  type SettingsReport,
} from "../../../protocol/records/settingsReport.ts";
import { formatSizeScanPath } from "../../../protocol/records/sizeScan.ts";
import { NoAuthError, NoNodeError, SessionClosedRequireAuthError } from "../../client/errors.ts";
import { connect } from "../../client/node/nodeClient.ts";
import { getConnectFailure } from "../../client/session/connectErrors.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { queryMemberStatus, type MemberStatus } from "./memberStatus.ts";
import { configPath, parseMembers } from "./quorumChecks.ts";

/** What a session with one server has shown. */
interface SessionResult {
  readonly error: string | null;
  /** The membership that the server reported. Null if the server is standalone or the query failed. */
  readonly members: QuorumConfig | null;
  /** Whether the server responded, but wants credentials before it reveals the membership. */
  readonly needsCredentials?: boolean;
  /** Whether the server closed the session because it requires authentication. */
  readonly wasRejected?: boolean;
  /** Whether the server accepted the connection and then closed or reset it. */
  readonly wasClosed?: boolean;
  /** Whether the server closed the connection during the TLS handshake, or did not answer with TLS. */
  readonly mayBePlaintext?: boolean;
  /** False if the server is known to be ZooKeeper. */
  readonly mayReportHealth: boolean;
  /** The low byte of the ID of the server that created the session. */
  readonly sessionServerId?: number;
  /** Absent for ZooKeeper and Zabra 0.3.0. */
  readonly settings?: SettingsReport | undefined;
}

/**
 * The result of querying one address. If the address leads to several members, as a load balancer does,
 * `status` can describe another member than the other fields.
 */
export interface QueryResult extends SessionResult {
  readonly server: string;
  readonly status: MemberStatus;
  /** Whether the user listed this server. Credentials are never sent to discovered servers. */
  readonly isSpecified: boolean;
}

/** Timeout for one request, in ms. */
const queryTimeoutMs = 10_000;
const closeErrorCodes = ["CLOSED_BY_SERVER", "ECONNRESET", "EPIPE"];

export async function queryServer(
  connectionArgs: ConnectionArgs,
  server: string,
  isSpecified: boolean,
): Promise<QueryResult> {
  const { tls = false } = buildConnectOptions(connectionArgs);
  const result = await querySession(connectionArgs, server, isSpecified);
  const status = await queryMemberStatus(server, tls, result.mayReportHealth);
  // A standalone server keeps the member list of the ensemble that its data came from.
  const members = status.row.role === "standalone" ? null : result.members;
  return { ...result, members, server, status, isSpecified };
}

/** Opens a session with one server. A client certificate is presented even without `sendsCredentials`. */
export function openSession(
  connectionArgs: ConnectionArgs,
  server: string,
  sendsCredentials: boolean,
): Promise<ZooKeeper> {
  const options = buildConnectOptions(connectionArgs);
  const { tls } = options;
  const sessionTimeoutMs = Math.min(connectionArgs.timeoutMs, queryTimeoutMs);
  const effectiveOptions = sendsCredentials ? options : tls === undefined ? {} : { tls };
  return connect(server, { ...effectiveOptions, sessionTimeoutMs, readOnly: true });
}

/** Connects to one server and reads its membership and settings. */
export async function querySession(
  connectionArgs: ConnectionArgs,
  server: string,
  sendsCredentials: boolean,
): Promise<SessionResult> {
  try {
    const zk = await openSession(connectionArgs, server, sendsCredentials);
    try {
      const { data } = await zk.get(configPath, { signal: AbortSignal.timeout(queryTimeoutMs) });
      return {
        error: null,
        members: parseMembers(data),
        mayReportHealth: await hasSizeScan(zk),
        sessionServerId: Number(BigInt.asUintN(8, zk.session.id >> 56n)),
        settings: await readSettings(zk),
      };
    } finally {
      await zk.close();
    }
  } catch (error) {
    const hint = sendsCredentials
      ? ""
      : " (no credentials were sent; to send them, add this server to --server)";
    const wasRejected = error instanceof SessionClosedRequireAuthError;
    const needsCredentials = wasRejected || error instanceof NoAuthError;
    const codes = (getConnectFailure(error)?.reasons ?? []).map((reason) => getErrorCode(reason) ?? "");
    return {
      error: needsCredentials ? null : getErrorMessage(error) + hint,
      members: null,
      needsCredentials,
      wasRejected,
      wasClosed: codes.some((code) => closeErrorCodes.includes(code)),
      mayBePlaintext: codes.includes("PLAINTEXT_PORT"),
      mayReportHealth: true,
    };
  }
}

/** Returns the reply to a request, or fails the request after `queryTimeoutMs`. */
export function waitForReply<Reply>(call: {
  readonly reply: Promise<Reply>;
  fail(error: Error): void;
}): Promise<Reply> {
  const timer = setTimeout(() => call.fail(new Error("timed out")), queryTimeoutMs);
  return call.reply.finally(() => clearTimeout(timer));
}

/** Sends a getData for one of Zabra's extensions, whose paths the client would reject. */
async function readExtension(zk: ZooKeeper, path: string): Promise<GetDataResponse> {
  return (await waitForReply(getSession(zk).request(OpCode.getData, "/", { path, watch: false }))).body;
}

/** Returns false for ZooKeeper, which would log `hlth` as a malformed request. */
export function hasSizeScan(zk: ZooKeeper): Promise<boolean> {
  return readExtension(zk, formatSizeScanPath({ root: "/", cursor: 2 ** 31 - 1 })).then(
    () => true,
    (error: unknown) => !(error instanceof NoNodeError),
  );
}

function readSettings(zk: ZooKeeper): Promise<SettingsReport | undefined> {
  const toSettings = (group: object): ReportedSettings =>
    Object.fromEntries(Object.entries(group).map(([name, value]) => [name, String(value)]));
  return readExtension(zk, settingsReportPath)
    .then(({ data }) => {
      const { security, limits } = JSON.parse(new TextDecoder().decode(data ?? undefined));
      return { security: toSettings(security), limits: toSettings(limits) };
    })
    .catch(() => undefined);
}
