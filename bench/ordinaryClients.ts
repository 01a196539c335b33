// Benchmarks small requests from one client or from many. Each connection has one request in flight, as in
// most applications, except in the rows named `pipelined`, `quota` and `audit`. See loadComparison.ts for the
// options.
//
//   npm run bench -- ordinary [options] [get set sessions single-set ensemble-create one-core-get ...]
import { measureEnsembles, measureStandaloneServers, printResults } from "./loadComparison.ts";

const pipelined = { connections: 64, outstanding: 16 };

// Creates run last, so that the other workloads do not pay for snapshots of a large tree.
await measureStandaloneServers([
  { name: "get", title: "`getData`", workload: "get", connections: 1000 },
  { name: "mix", title: "90% reads, 10% writes", workload: "mix", connections: 200 },
  { name: "set", title: "`setData`", workload: "set", connections: 1000 },
  { name: "sessions", title: "New sessions", workload: "sessions", connections: 16 },
  { name: "newcomers", title: "New sessions under load", workload: "get", connections: 1000, newcomers: 16 },
  { name: "pipelined-get", title: "`getData`", workload: "get", ...pipelined },
  { name: "pipelined-set", title: "`setData`", workload: "set", ...pipelined },
  { name: "single-get", title: "`getData`", workload: "get", connections: 1 },
  { name: "single-set", title: "`setData`", workload: "set", connections: 1 },
  { name: "discovery", title: "Service discovery", workload: "discovery", connections: 2000 },
  { name: "single-create", title: "`create`", workload: "create", connections: 1 },
  { name: "create", title: "`create`", workload: "create", connections: 200 },
]);
await measureStandaloneServers(
  [
    { name: "one-core-get", title: "One core, `getData`", workload: "get", connections: 1000 },
    { name: "one-core-set", title: "One core, `setData`", workload: "set", connections: 1000 },
  ],
  { deployment: "oneCore" },
);
await measureStandaloneServers(
  [{ name: "quota-set", title: "`setData` under a quota", workload: "set", ...pipelined }],
  { hasQuota: true },
);
await measureStandaloneServers(
  [{ name: "audit-set", title: "`setData` with an audit file", workload: "set", ...pipelined }],
  { hasAudit: true },
);
const ensembleSet = { title: "Three servers, `setData`", workload: "set" } as const;
await measureEnsembles([
  { name: "ensemble-mix", title: "Three servers, 90% reads", workload: "mix", connections: 600 },
  { name: "ensemble-pipelined-set", ...ensembleSet, ...pipelined, at: "leader" },
  { name: "ensemble-single-leader", ...ensembleSet, connections: 1, at: "leader" },
  { name: "ensemble-single-follower", ...ensembleSet, connections: 1, at: "follower" },
  {
    name: "ensemble-sustained",
    title: "Three servers, sustained `setData` with snapshots",
    workload: "set",
    connections: 600,
    sustainedTreeSize: 100_000,
  },
  {
    name: "ensemble-single-create",
    title: "Three servers, `create`",
    workload: "create",
    connections: 1,
    at: "follower",
  },
  { name: "ensemble-create", title: "Three servers, `create`", workload: "create", connections: 600 },
]);
printResults();
process.exit(0);
