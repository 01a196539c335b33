import { formatHex, getCounter, getEpoch } from "../../../../protocol/zxidAndHex.ts";
import type { EnsembleView, ObserverView, ServerView } from "../../../core/metrics/serverView.ts";
import type { QuorumServer } from "../../../core/zab/quorum/quorumServer.ts";
import { formatHostPort } from "../../runtime/serverAddress.ts";
import type { Json, JsonField, JsonObject } from "../json.ts";
import type { Command } from "./commandDefinition.ts";

export const ensembleCommands: readonly Command[] = [
  {
    names: ["leader", "lead"],
    description: "Identifies the leader. A standalone server returns the error `server is not initialized`.",
    response: { description: "`is_leader`, `leader_id` and `leader_ip`." },
    runWhenServing(view) {
      const ensemble = view.getEnsemble();
      if (ensemble === null) return [["error", "server is not initialized"]];
      return [
        ["is_leader", view.mode === "leader"],
        ["leader_id", ensemble.leader?.sid ?? -1],
        ["leader_ip", ensemble.leader?.addresses.map(({ host }) => host).join("|") ?? ""],
      ];
    },
  },
  {
    names: ["observers", "obsr"],
    description: "Lists the observers that replicate from this server.",
    response: {
      description:
        "`synced_observers` and the array `observers`. Each element has `sid`, `remote_socket_address`, " +
        "`last_zxid`, and queue and packet counts.",
    },
    runWhenServing(view) {
      const observers = view.getEnsemble()?.observers ?? [];
      return [
        ["synced_observers", observers.length],
        ["observers", { elements: observers.map(toObserverJson) }],
      ];
    },
  },
  {
    names: ["observer_connection_stat_reset", "orst"],
    description: "Resets the statistics of the connections to observers.",
    isMutating: true,
    runWhenServing(view) {
      view.getEnsemble()?.resetObserverStats();
      return [];
    },
  },
  {
    names: ["voting_view"],
    description: "Lists the voters in the active configuration.",
    response: {
      description:
        "`current_config`, which maps each server ID to `server_addresses`, `election_addresses`, " +
        "`client_address` and `learner_type`.",
    },
    runWhenServing(view) {
      const ensemble = view.getEnsemble();
      const voters = ensemble?.voters.map((voter): JsonField => [
        String(voter.sid),
        toVoterJson(voter, ensemble),
      ]);
      return [["current_config", { fields: voters ?? [] }]];
    },
  },
  {
    names: ["zabstate"],
    description: "Describes this member's state in the ensemble.",
    response: {
      description:
        "`myid`, `is_leader`, `voting`, `zabstate`, `last_zxid`, `zab_epoch`, `zab_counter`, " +
        "`quorum_address`, `election_address` and `client_address`. A standalone server, or a member " +
        "without a leader, returns only `voting: false` and an empty `zabstate`.",
    },
    runAlways(view) {
      const ensemble = view?.getEnsemble() ?? null;
      if (view === null || ensemble === null)
        return [
          ["voting", false],
          ["zabstate", ""],
        ];
      return getZabStateFields(view, ensemble);
    },
  },
];

function getZabStateFields(
  view: ServerView,
  { sid, self, clientAddress, voters }: EnsembleView,
): JsonField[] {
  const { lastProcessedZxid: zxid } = view;
  return [
    ["myid", sid],
    ["is_leader", view.mode === "leader"],
    ["quorum_address", toAddressesJson(self, ({ quorumPort }) => quorumPort)],
    ["election_address", toAddressesJson(self, ({ electionPort }) => electionPort)],
    ["client_address", clientAddress && formatHostPort(clientAddress.host, clientAddress.port)],
    ["voting", voters.some((voter) => voter.sid === sid)],
    ["last_zxid", formatHex(zxid)],
    ["zab_epoch", getEpoch(zxid)],
    ["zab_counter", getCounter(zxid)],
    // `view` is null until synchronization completes, so the Zab phase here is always broadcast.
    ["zabstate", "broadcast"],
  ];
}

/**
 * Formats the addresses the way Jackson serializes ZooKeeper's MultipleAddresses class, with one field per
 * getter. DIFFERS: ZooKeeper first pings its own addresses and lists those that respond as reachable.
 */
function toAddressesJson(
  server: QuorumServer | null,
  getPort: (address: QuorumServer["addresses"][number]) => number,
): Json {
  if (server === null) return null;
  const addresses = server.addresses.map((address) => formatHostPort(address.host, getPort(address)));
  const ports = Array.from(new Set(server.addresses.map(getPort)));
  const [firstAddress] = addresses;
  const fields: JsonField[] = [
    ["empty", false],
    ["all_addresses", { elements: addresses }],
    ["wildcard_addresses", { elements: ports.map((port) => `0.0.0.0:${port}`) }],
    ["all_ports", { elements: ports }],
    ["all_host_strings", { elements: server.addresses.map(({ host }) => host) }],
    ["reachable_address", firstAddress],
    ["all_reachable_addresses", { elements: addresses }],
    ["all_reachable_addresses_or_all", { elements: addresses }],
    ["reachable_or_one", firstAddress],
    ["one", firstAddress],
  ];
  return { fields };
}

function toVoterJson(voter: QuorumServer, { sid, clientAddress }: EnsembleView): JsonObject {
  const voterClientAddress = voter.clientAddress ?? (voter.sid === sid ? clientAddress : null);
  const listAddresses = (getPort: (address: QuorumServer["addresses"][number]) => number): Json => ({
    elements: voter.addresses.map((address) => formatHostPort(address.host, getPort(address))),
  });
  const fields: JsonField[] = [
    ["server_addresses", listAddresses(({ quorumPort }) => quorumPort)],
    ["election_addresses", listAddresses(({ electionPort }) => electionPort)],
    [
      "client_address",
      voterClientAddress === null ? "" : formatHostPort(voterClientAddress.host, voterClientAddress.port),
    ],
    ["learner_type", "participant"],
  ];
  return { fields };
}

function toObserverJson(observer: ObserverView): JsonObject {
  const fields: JsonField[] = [
    ["remote_socket_address", `/${observer.remoteAddress}`],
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
