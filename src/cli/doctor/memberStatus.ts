import { parseConnectString } from "../../client/connectString.ts";
import { createLinkFactory } from "../../client/node/linkFactory.ts";
import type { TlsOptions } from "../../client/node/tls.ts";
import { FULL_VERSION, ZOOKEEPER_VERSION } from "../../core/metrics/apacheVersion.ts";
import { parseSrvrResponse } from "../../util/srvrResponse.ts";
import { sendFourLetterCommand } from "../fourLetterClient.ts";
import {
  getLeaderlessState,
  parseHealthResponse,
  type HealthCondition,
  type LeaderlessState,
} from "../health/healthcheckCommand.ts";
import type { MemberRow } from "./reportFormat.ts";

const responseLimits = { timeoutMs: 5000, timeoutMessage: "timed out", maxBytes: 64 * 1024 };

export interface MemberStatus {
  readonly row: MemberRow;
  /** The conditions of /readyz, or null if the server does not report them on its client port. */
  readonly conditions: readonly HealthCondition[] | null;
  /** Set if the server reports that it has no leader. */
  readonly leaderless?: LeaderlessState | undefined;
  /** The last zxid of a serving member. */
  readonly zxid?: bigint | undefined;
}

/**
 * Queries a server's role, product and health with four-letter commands, which need neither a session nor a
 * leader.
 *
 * @param canTryHlth False for a server that is known to lack `hlth`, and would log it as a malformed request.
 */
export async function queryMemberStatus(
  address: string,
  tls: TlsOptions | false,
  canTryHlth: boolean,
): Promise<MemberStatus> {
  const unknownRow = { address, id: null, role: null, product: null, version: null };
  const [server] = parseConnectString(address).servers;
  // The WebSocket transport does not carry four-letter commands.
  if (server.url !== undefined) return { row: unknownRow, conditions: null };
  const openLink = await createLinkFactory(address, tls);
  const send = async (command: string): Promise<string> =>
    String(
      (await sendFourLetterCommand((listener) => openLink(server, listener), command, responseLimits)).bytes,
    );

  const { version, mode, isNotServing, zxid: zxidText } = parseSrvrResponse(await send("srvr"));
  const zxid = zxidText === undefined ? undefined : BigInt(zxidText);
  if (version === undefined && !isNotServing) return { row: unknownRow, conditions: null };
  const mayBeZabra = version === undefined || version === FULL_VERSION;
  const health = mayBeZabra && canTryHlth ? parseHealthResponse(await send("hlth")) : null;
  if (health !== null) {
    const { serverId, role, version: zabraVersion, conditions } = health;
    return {
      row: { address, id: serverId || null, role, product: "Zabra", version: zabraVersion },
      conditions,
      leaderless: getLeaderlessState(health),
      zxid,
    };
  }
  const role = mode ?? "not serving";
  // Zabra 0.1.0 reports ZooKeeper's version, and differs only in `envi`, which may not be whitelisted.
  const envi = mayBeZabra ? await send("envi") : "";
  const number = (version ?? /^zookeeper\.version=(.*)$/m.exec(envi)?.[1])?.split(/[-,]/)[0] ?? null;
  const product = envi.includes("java.vendor=Node.js")
    ? { product: "Zabra", version: "0.1.0" }
    : !mayBeZabra || envi.includes("java.vendor=")
      ? { product: "ZooKeeper", version: number }
      : { product: `ZooKeeper${number === null ? "" : ` ${ZOOKEEPER_VERSION}`} or Zabra 0.1.0` };
  return { row: { ...unknownRow, role, ...product }, conditions: null, zxid };
}
