import { orderForRound } from "../alternatingRuns.ts";

/** One run of a benchmark program. Steps with the same `benchmark` are rounds of one measurement. */
export interface Step {
  /** Names the step's files in the results directory. */
  readonly name: string;
  readonly benchmark: string;
  /** The program in bench/, followed by its arguments. */
  readonly command: readonly string[];
  /** The approximate duration on two cores. */
  readonly seconds: number;
}

interface Benchmark {
  readonly command: string;
  /** Options that override those of `command` in a smoke run. */
  readonly smoke: string;
  readonly seconds: number;
  /** For a program without rounds: how often to run it, with the servers in alternating order. */
  readonly runs?: number;
}

const loadSmoke = "--rounds 1 --seconds 0.3 --warm-up 0.2";

/** Keep every workload in which Zabra has been slower. Select the others to fit into 95 minutes. */
const benchmarks: Readonly<Record<string, Benchmark>> = {
  start: { command: "startup.ts --apache --times 10", smoke: "--times 1", seconds: 20 },
  ordinary: {
    command:
      "ordinaryClients.ts --seconds 2 get mix set sessions newcomers pipelined-get pipelined-set " +
      "single-get single-set discovery single-create create",
    smoke: `${loadSmoke} --scale 0.05`,
    seconds: 670,
  },
  features: { command: "ordinaryClients.ts --seconds 2 quota-set audit-set", smoke: loadSmoke, seconds: 150 },
  tls: {
    command: "heavy.ts --seconds 2 tls tls-sessions tls-newcomers",
    smoke: `${loadSmoke} --scale 0.125`,
    seconds: 290,
  },
  replicated: {
    command:
      "ordinaryClients.ts --seconds 2 ensemble-mix ensemble-pipelined-set ensemble-single-leader " +
      "ensemble-single-follower ensemble-sustained ensemble-single-create ensemble-create",
    smoke: `${loadSmoke} --sustained-seconds 0.3 --scale 0.05`,
    seconds: 1060,
  },
  "one-core": {
    command: "ordinaryClients.ts --seconds 2 one-core-get one-core-set",
    smoke: `${loadSmoke} --scale 0.05`,
    seconds: 170,
  },
  failover: { command: "failover.ts", smoke: "--rounds 1 --warm-up 0", seconds: 810 },
  million: {
    command: "largeTree.ts --nodes 1000000 --launches 1 --rounds 5",
    smoke: "--nodes 5000 --rounds 1",
    seconds: 480,
  },
  multi: { command: "largeOperations.ts --sizes 1 multi", smoke: "--sizes 0.01", seconds: 6, runs: 3 },
  large: {
    command: "largeOperations.ts --sizes 10 tell owner-closes watch-again list multi",
    smoke: "--sizes 0.1",
    seconds: 245,
    runs: 3,
  },
  testing: { command: "testServer.ts --rounds 3", smoke: "--rounds 1 --tests 2", seconds: 30 },
  storm: { command: "reconnectStorm.ts --rounds 3 three", smoke: "--rounds 1 --clients 100", seconds: 110 },
  sessions: {
    command: "sessions.ts --rounds 3 --settle 10 --servers zabra,apache idle",
    smoke: "--rounds 1 --settle 0 --idle 100",
    seconds: 90,
  },
  idle: {
    command: "idle.ts --rounds 3 --seconds 5 --settle 20",
    smoke: "--rounds 1 --seconds 1 --settle 0",
    seconds: 75,
  },
  ensemble: {
    command: "ensemble.ts --rounds 3 behind",
    smoke: "--rounds 1 --behind 1000",
    seconds: 70,
  },
  sync: {
    command: "sync.ts --rounds 3 --count 15000",
    smoke: "--rounds 1 --count 100 --warm-up 0.2",
    seconds: 110,
  },
  crowded: {
    command: "ordinaryClients.ts --rounds 3 --seconds 2 --scale 10 get set newcomers discovery",
    smoke: `${loadSmoke} --scale 0.1`,
    seconds: 230,
  },
  lists: { command: "listChildren.ts --rounds 3", smoke: loadSmoke, seconds: 75 },
  heavy: {
    command:
      "heavy.ts --rounds 3 --seconds 2 " +
      "read-1MB watchers-100KB watchers-1MB clickhouse raftkeeper write-100KB write-1MB ensemble-write-100KB",
    smoke: `${loadSmoke} --scale 0.125`,
    seconds: 440,
  },
};

export function listSteps(isSmoke: boolean): Step[] {
  return Object.entries(benchmarks).flatMap(([benchmark, { command, smoke, seconds, runs }]) => {
    const words = (isSmoke ? `${command} ${smoke}` : command).split(" ");
    if (runs === undefined) return { name: benchmark, benchmark, command: words, seconds };
    return Array.from({ length: isSmoke ? 1 : runs }, (_, round) => ({
      name: `${benchmark}-${round + 1}`,
      benchmark,
      command: [...words, "--servers", orderForRound(["zabra", "apache"], round).join()],
      seconds,
    }));
  });
}
