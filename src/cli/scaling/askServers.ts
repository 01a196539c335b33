import { notificationVersion, PeerState, type Notification } from "../../../protocol/records/election.ts";
import type { QuorumServer } from "../../core/quorum/quorumServer.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { EnsembleConfig } from "../../server/config/serverConfig.ts";
import { ElectionDials } from "../../server/peers/electionDials.ts";
import { ElectionSocket } from "../../server/peers/electionSocket.ts";
import type { PeerTransport } from "../../server/peers/peerTransport.ts";

/** The status that a server reports on its election port. */
export interface ServerWord {
  readonly hasData: boolean;
  /** Version of the server's member list, or 0 if the list comes from zoo.cfg. */
  readonly version: bigint;
}

/**
 * Queries use an ID above all server IDs, so the queried server neither replaces an existing connection nor
 * dials back.
 */
export const askerSidMin = 2n ** 62n;
const answerMsMax = 2000;

/**
 * Queries servers on their election ports as a non-voter, using a member's TLS settings and credentials.
 * Resolves with the status of each server that replied.
 */
export async function askServers(
  ensemble: EnsembleConfig,
  transport: PeerTransport,
  servers: readonly QuorumServer[],
): Promise<ReadonlyMap<bigint, ServerWord>> {
  const words = new Map<bigint, ServerWord>();
  await Promise.all(
    servers.map(async (server) => {
      const answer = await ask(ensemble, transport, server);
      const version = /^version=([0-9a-f]+)$/m.exec(answer?.config ?? "")?.[1];
      if (answer === null || version === undefined) return;
      const hasData = answer.zxid !== -1n || answer.state !== PeerState.LOOKING;
      // An empty server proposes itself as leader, which identifies it. A stale DNS record may point to an
      // address that has been reassigned to another server.
      if (!hasData && version === "0" && answer.leader !== server.sid) return;
      words.set(server.sid, { hasData, version: BigInt(`0x${version}`) });
    }),
  );
  return words;
}

function ask(
  ensemble: EnsembleConfig,
  transport: PeerTransport,
  server: QuorumServer,
): Promise<Notification | null> {
  const sid = askerSidMin + ensemble.sid;
  const targetsOf = ({ addresses }: Pick<QuorumServer, "addresses">): { host: string; port: number }[] =>
    addresses.map(({ host, electionPort }) => ({ host, port: electionPort }));
  return new Promise((resolve) => {
    let connection: ElectionSocket | null = null;
    const end = (answer: Notification | null): void => {
      clearTimeout(timer);
      dials.close();
      connection?.close();
      resolve(answer);
    };
    const timer = setTimeout(() => end(null), answerMsMax);
    const dials = new ElectionDials(
      { ...ensemble, sid, transport, addresses: targetsOf(ensemble), addressesOf: () => targetsOf(server) },
      {
        report: () => end(null),
        connected: (_, socket) => {
          connection = new ElectionSocket(server.sid, socket, {
            heard: (_from, answer) => end(answer),
            lost: () => end(null),
            unreadable: () => end(null),
            drained: () => undefined,
          });
          const vote = { leader: sid, zxid: -1n, electionEpoch: 0n, peerEpoch: 0n };
          connection.send({ ...vote, state: PeerState.LOOKING, version: notificationVersion, config: "" });
        },
      },
    );
    dials.dial(server.sid);
  });
}
