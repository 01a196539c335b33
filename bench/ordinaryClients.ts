// Benchmarks what most applications do: many connections, each with one request in flight. See
// loadComparison.ts for the options.
//
//   npm run bench:ordinary -- [options]
//     [get mix set sessions newcomers discovery create ensemble-mix ensemble-create]
import { measureEnsembles, measureStandaloneServers, printResults } from "./loadComparison.ts";

// Creates run last, so that the other workloads do not pay for snapshots of a large tree.
await measureStandaloneServers([
  { name: "get", workload: "get", connections: 1000 },
  { name: "mix", workload: "mix", connections: 200 },
  { name: "set", workload: "set", connections: 1000 },
  { name: "sessions", workload: "sessions", connections: 16 },
  { name: "newcomers", workload: "get", connections: 1000, newcomers: 16 },
  { name: "discovery", workload: "discovery", connections: 2000 },
  { name: "create", workload: "create", connections: 200 },
]);
await measureEnsembles([
  { name: "ensemble-mix", workload: "mix", connections: 600 },
  { name: "ensemble-create", workload: "create", connections: 600 },
]);
printResults();
process.exit(0);
