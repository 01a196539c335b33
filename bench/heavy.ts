// Benchmarks large values, changing child lists and TLS, with one request in flight per connection.
// The writes need up to 25 GB of disk space. See loadComparison.ts for the options.
//
//   npm run bench -- heavy [options] [read-1MB watchers-100KB ensemble-write-1MB clickhouse tls ...]
import { measureEnsembles, measureStandaloneServers, printResults, type Row } from "./loadComparison.ts";

function createSizeRows(name: string, title: string, workload: Row["workload"], connections: number): Row[] {
  return [
    { name: `${name}-100KB`, title: `${title} 100 KB`, workload, connections, bytes: 100_000 },
    { name: `${name}-1MB`, title: `${title} 1 MB`, workload, connections, bytes: 1_000_000 },
  ];
}

await measureStandaloneServers([
  ...createSizeRows("read", "`getData` of", "read", 16),
  ...createSizeRows("watchers", "Watchers reread", "watchers", 300),
  { name: "clickhouse", title: "ClickHouse-like inserts", workload: "clickhouse", connections: 32 },
  { name: "raftkeeper", title: "RaftKeeper's mix", workload: "raftkeeper", connections: 100 },
]);
const tlsReads = { workload: "read", connections: 200 } as const;
await measureStandaloneServers([{ name: "tls", title: "`getData` over TLS", ...tlsReads }], { hasTls: true });
// Handshakes share little code with reads, so they get new servers and a warm-up of their own.
await measureStandaloneServers(
  [
    { name: "tls-sessions", title: "New sessions over TLS", workload: "sessions", connections: 16 },
    { name: "tls-newcomers", title: "New sessions over TLS under load", ...tlsReads, newcomers: 16 },
  ],
  { hasTls: true, deployment: "tlsHandshakes" },
);
// Each row gets new servers, so that the transaction logs do not add up.
for (const row of createSizeRows("write", "`setData` of", "write", 6)) await measureStandaloneServers([row]);
for (const row of createSizeRows("ensemble-write", "Three servers, `setData` of", "write", 6))
  await measureEnsembles([row]);
printResults();
process.exit(0);
