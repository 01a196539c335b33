// Benchmarks what most applications do: many connections, each with one request in flight. See
// loadComparison.ts for the options.
//
//   npm run bench:ordinary -- [options]
//     [get mix set sessions newcomers discovery create ensemble-mix ensemble-create]
import { measureEnsembles, measureStandaloneServers, printResults } from "./loadComparison.ts";

// Creates run last, so that the other workloads do not pay for snapshots of a large tree.
await measureStandaloneServers([
  { name: "get", title: "`getData`", workload: "get", connections: 1000 },
  { name: "mix", title: "90% reads, 10% writes", workload: "mix", connections: 200 },
  { name: "set", title: "`setData`", workload: "set", connections: 1000 },
  { name: "sessions", title: "New sessions", workload: "sessions", connections: 16 },
  { name: "newcomers", title: "New sessions under load", workload: "get", connections: 1000, newcomers: 16 },
  { name: "discovery", title: "Service discovery", workload: "discovery", connections: 2000 },
  { name: "create", title: "`create`", workload: "create", connections: 200 },
]);
await measureEnsembles([
  { name: "ensemble-mix", title: "Three servers, 90% reads", workload: "mix", connections: 600 },
  { name: "ensemble-create", title: "Three servers, `create`", workload: "create", connections: 600 },
]);
printResults();
process.exit(0);
