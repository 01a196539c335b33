import { counterOf, epochOf, formatHex } from "../../../../protocol/longs.ts";
import type { QuorumServer } from "../../../core/quorum/quorumServer.ts";
import type { EnsembleView, ObserverView, ServerView } from "../../../core/stats/serverView.ts";
import { hostAndPort } from "../../runtime/serverAddress.ts";
import type { Command } from "../adminCommand.ts";
import type { Field, Json, JsonObject } from "../json.ts";

export const ensembleCommands: readonly Command[] = [
  {
    names: ["leader", "lead"],
    whenServing(view) {
      const ensemble = view.ensemble();
      if (ensemble === null) return [["error", "server is not initialized"]];
      return [
        ["is_leader", view.mode === "leader"],
        ["leader_id", ensemble.leader?.sid ?? -1],
        ["leader_ip", ensemble.leader?.addresses.map(({ host }) => host).join("|") ?? ""],
      ];
    },
  },
  /** Lists the observers that replicate from this server. */
  {
    names: ["observers", "obsr"],
    whenServing(view) {
      const shown = view.ensemble()?.observers ?? [];
      return [
        ["synced_observers", shown.length],
        ["observers", { elements: shown.map(observerObject) }],
      ];
    },
  },
  {
    names: ["observer_connection_stat_reset", "orst"],
    changes: true,
    whenServing(view) {
      view.ensemble()?.resetObserverStats();
      return [];
    },
  },
  /** Lists the voters in the active configuration. */
  {
    names: ["voting_view"],
    whenServing(view) {
      const ensemble = view.ensemble();
      const voters = ensemble?.voters.map((voter): Field => [
        String(voter.sid),
        voterObject(voter, ensemble),
      ]);
      return [["current_config", { fields: voters ?? [] }]];
    },
  },
  /** Reports this server's state within the ensemble. */
  {
    names: ["zabstate"],
    always(view) {
      const ensemble = view?.ensemble() ?? null;
      if (view === null || ensemble === null)
        return [
          ["voting", false],
          ["zabstate", ""],
        ];
      return placeFields(view, ensemble);
    },
  },
];

function placeFields(view: ServerView, { sid, self, clientAddress, voters }: EnsembleView): Field[] {
  const { lastProcessedZxid: zxid } = view;
  return [
    ["myid", sid],
    ["is_leader", view.mode === "leader"],
    ["quorum_address", addressesObject(self, ({ quorumPort }) => quorumPort)],
    ["election_address", addressesObject(self, ({ electionPort }) => electionPort)],
    ["client_address", clientAddress && hostAndPort(clientAddress.host, clientAddress.port)],
    ["voting", voters.some((voter) => voter.sid === sid)],
    ["last_zxid", formatHex(zxid)],
    ["zab_epoch", epochOf(zxid)],
    ["zab_counter", counterOf(zxid)],
    // Only a server with a role has a view, so election, discovery and synchronization are complete.
    ["zabstate", "broadcast"],
  ];
}

/**
 * Formats the addresses the way Jackson serializes ZooKeeper's MultipleAddresses class, with one field per
 * getter. DIFFERS: ZooKeeper first pings its own addresses and lists those that respond as reachable.
 */
function addressesObject(
  server: QuorumServer | null,
  portOf: (address: QuorumServer["addresses"][number]) => number,
): Json {
  if (server === null) return null;
  const addresses = server.addresses.map((address) => hostAndPort(address.host, portOf(address)));
  const ports = Array.from(new Set(server.addresses.map(portOf)));
  const [one] = addresses;
  const fields: Field[] = [
    ["empty", false],
    ["all_addresses", { elements: addresses }],
    ["wildcard_addresses", { elements: ports.map((port) => `0.0.0.0:${port}`) }],
    ["all_ports", { elements: ports }],
    ["all_host_strings", { elements: server.addresses.map(({ host }) => host) }],
    ["reachable_address", one],
    ["all_reachable_addresses", { elements: addresses }],
    ["all_reachable_addresses_or_all", { elements: addresses }],
    ["reachable_or_one", one],
    ["one", one],
  ];
  return { fields };
}

function voterObject(voter: QuorumServer, { sid, clientAddress }: EnsembleView): JsonObject {
  const client = voter.clientAddress ?? (voter.sid === sid ? clientAddress : null);
  const each = (portOf: (address: QuorumServer["addresses"][number]) => number): Json => ({
    elements: voter.addresses.map((address) => hostAndPort(address.host, portOf(address))),
  });
  const fields: Field[] = [
    ["server_addresses", each(({ quorumPort }) => quorumPort)],
    ["election_addresses", each(({ electionPort }) => electionPort)],
    ["client_address", client === null ? "" : hostAndPort(client.host, client.port)],
    ["learner_type", "participant"],
  ];
  return { fields };
}

function observerObject(observer: ObserverView): JsonObject {
  const fields: Field[] = [
    ["remote_socket_address", `/${observer.remote}`],
    ["sid", observer.sid],
    ["established", observer.establishedMs],
    ["queued_packets", observer.queuedPackets],
    ["queued_packets_size", observer.queuedBytes],
    ["packets_received", observer.packetsReceived],
    ["packets_sent", observer.packetsSent],
    ["requests", observer.requests],
    ["last_zxid", observer.lastZxid],
  ];
  return { fields };
}
