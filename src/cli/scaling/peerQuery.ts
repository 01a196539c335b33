import { notificationVersion, PeerState, type Notification } from "../../../protocol/records/election.ts";
import { decodeNotification, hasTree, noDatabaseZxid } from "../../core/zab/election/notifications.ts";
import type { QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import { ElectionSocket } from "../../server/peers/electionConnections.ts";
import { ElectionDialer } from "../../server/peers/electionDialer.ts";
import type { PeerTransport } from "../../server/peers/transport.ts";

/** The status that a server reports on its election port. */
export interface PeerStatus {
  readonly hasData: boolean;
  /** Version of the server's member list, or 0 if the list comes from zoo.cfg. */
  readonly version: bigint;
}

/**
 * Lowest of the synthetic server IDs used for queries. It is higher than all real IDs, so the queried server
 * neither replaces an existing connection nor dials back.
 */
export const minQuerySid = 2n ** 62n;
const queryTimeoutMs = 2000;

/**
 * Queries servers on their election ports as a non-voter, using a member's TLS settings and credentials.
 * Resolves with the status of each server that replied.
 */
export async function queryPeers(
  ensemble: EnsembleConfig,
  transport: PeerTransport,
  servers: readonly QuorumServer[],
): Promise<ReadonlyMap<bigint, PeerStatus>> {
  const statuses = new Map<bigint, PeerStatus>();
  await Promise.all(
    servers.map(async (server) => {
      const reply = await queryPeer(ensemble, transport, server);
      const version = /^version=([0-9a-f]+)$/m.exec(reply?.config ?? "")?.[1];
      if (reply === null || version === undefined) return;
      const hasData = hasTree(decodeNotification(reply, null)) || reply.state !== PeerState.LOOKING;
      // A server without data votes for itself, so its vote reveals its ID. Ignore a reply from the wrong
      // server, which can happen with a stale DNS record.
      if (!hasData && version === "0" && reply.leader !== server.sid) return;
      statuses.set(server.sid, { hasData, version: BigInt(`0x${version}`) });
    }),
  );
  return statuses;
}

function queryPeer(
  ensemble: EnsembleConfig,
  transport: PeerTransport,
  server: QuorumServer,
): Promise<Notification | null> {
  const sid = minQuerySid + ensemble.sid;
  const getDialTargets = ({ addresses }: Pick<QuorumServer, "addresses">): { host: string; port: number }[] =>
    addresses.map(({ host, electionPort }) => ({ host, port: electionPort }));
  return new Promise((resolve) => {
    let connection: ElectionSocket | null = null;
    const finish = (reply: Notification | null): void => {
      clearTimeout(timer);
      dialer.close();
      connection?.close();
      resolve(reply);
    };
    const timer = setTimeout(() => finish(null), queryTimeoutMs);
    const dialer = new ElectionDialer(
      {
        ...ensemble,
        sid,
        transport,
        addresses: getDialTargets(ensemble),
        getAddresses: () => getDialTargets(server),
      },
      {
        report: () => finish(null),
        onConnect: (_, socket) => {
          connection = new ElectionSocket(server.sid, socket, {
            onNotification: (_from, reply) => finish(reply),
            onClose: () => finish(null),
            onMalformedNotification: () => finish(null),
            onDrain: () => undefined,
          });
          const vote = { leader: sid, zxid: noDatabaseZxid, electionEpoch: 0n, peerEpoch: 0n };
          connection.send({ ...vote, state: PeerState.LOOKING, version: notificationVersion, config: "" });
        },
      },
    );
    dialer.dial(server.sid);
  });
}
