// Benchmarks large values, changing child lists and TLS, with one request in flight per connection.
// The writes need up to 25 GB of disk space. See loadComparison.ts for the options.
//
//   npm run bench:heavy -- [options] [read-1MB watchers-100KB ensemble-write-1MB clickhouse tls ...]
import { measureEnsembles, measureStandaloneServers, printResults, type Row } from "./loadComparison.ts";

function createSizeRows(name: string, workload: Row["workload"], connections: number): Row[] {
  return [
    { name: `${name}-100KB`, workload, connections, bytes: 100_000 },
    { name: `${name}-1MB`, workload, connections, bytes: 1_000_000 },
  ];
}

await measureStandaloneServers([
  ...createSizeRows("read", "read", 16),
  ...createSizeRows("watchers", "watchers", 300),
  { name: "clickhouse", workload: "clickhouse", connections: 32 },
  { name: "raftkeeper", workload: "raftkeeper", connections: 100 },
]);
await measureStandaloneServers([{ name: "tls", workload: "read", connections: 200 }], { hasTls: true });
// Each row gets new servers, so that the transaction logs do not add up.
for (const row of createSizeRows("write", "write", 6)) await measureStandaloneServers([row]);
for (const row of createSizeRows("ensemble-write", "write", 6)) await measureEnsembles([row]);
printResults();
process.exit(0);
