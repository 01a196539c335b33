import { expect } from "chai";
import { FULL_VERSION } from "../../../../../src/core/metrics/apacheVersion.ts";
import type { ServerView } from "../../../../../src/core/metrics/serverView.ts";
import { TraceMask } from "../../../../../src/core/requests/telemetry/requestTracing.ts";
import {
  countResponsePackets,
  FourLetterCommands,
} from "../../../../../src/server/admin/fourLetter/commands.ts";
import {
  FOUR_LETTER_COMMANDS,
  type FourLetterCommand,
} from "../../../../../src/server/admin/fourLetter/namesAndWhitelist.ts";
import type { Lines } from "../../../../../src/server/admin/fourLetter/textChunks.ts";
import {
  createFakeLeaderView,
  createFakeServerView,
  recordedConf,
} from "../../../../harness/fakeServerView.ts";
import { listRecordedFourLetterCommands, readGoldenText } from "../../../../harness/golden.ts";
import { maskText } from "../../../../harness/maskText.ts";
import { splitWithoutAddedMetrics } from "../../../../harness/metricNames.ts";

const traceMaskBytes = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 127);
const telnetClose = "telnet close";

function createCommands(whitelist: string | null = "*", isReadOnlyModeEnabled = false): FourLetterCommands {
  return new FourLetterCommands({
    whitelist,
    isReadOnlyModeEnabled,
    traceMask: new TraceMask(),
    getHealth: () => ({}),
  });
}

function runCommand(command: FourLetterCommand, view: ServerView): string {
  return joinLines(createCommands().execute(command, view, command === "stmk" ? traceMaskBytes : undefined));
}

const joinLines = (lines: Lines | null): string => Array.from(lines ?? []).join("");

/**
 * Returns the golden output of a command, with its placeholders replaced by the fake server's ports and
 * directory.
 */
function readRecording(command: string, role = "standalone"): string {
  const text = readGoldenText(`4lw/${role}/${command}.txt`)
    .replaceAll("<DIR>", "/srv")
    .replaceAll("<CLIENT_PORT>", "2181")
    .replace(/3\.9\.5-.* UTC/, FULL_VERSION);
  // ZooKeeper lists connections in arbitrary order, so identify each by its interest ops. Only the session's
  // connection has OP_READ.
  return text.replace(
    /<PEER_PORT>\[(\d)\]/g,
    (_, interestOps: string) => `${interestOps === "0" ? 50001 : 50002}[${interestOps}]`,
  );
}

const sortLines = (text: string): string[] => text.split("\n").toSorted();

describe("four-letter commands on a standalone server", () => {
  for (const command of [
    "conf",
    "crst",
    "dirs",
    "gtmk",
    "hash",
    "isro",
    "ruok",
    "srst",
    "srvr",
    "stmk",
  ] as const) {
    it(`match ZooKeeper's ${command} output byte for byte`, () => {
      expect(runCommand(command, createFakeServerView())).to.equal(readRecording(command));
    });
  }

  for (const command of ["wchc", "wchp", "wchs"] as const) {
    it(`match ZooKeeper's ${command} output, including Java's map iteration order`, () => {
      expect(runCommand(command, createFakeServerView())).to.equal(readRecording(command));
    });
  }

  it("match ZooKeeper's cons output, ignoring line order", () => {
    expect(sortLines(runCommand("cons", createFakeServerView()))).to.deep.equal(
      sortLines(readRecording("cons")),
    );
  });

  it("match ZooKeeper's stat output", () => {
    const view = createFakeServerView();
    view.stats.packetsReceived = 80;
    view.stats.packetsSent = 83;
    expect(runCommand("stat", view)).to.equal(readRecording("stat"));
  });

  it("list paths in Java's HashMap iteration order in wchc, wchp and dump", () => {
    // The order of these paths shows that the map has more than 16 buckets. With 16, /rec/s0/none would come
    // first.
    const paths = ["/rec/s0/a", "/rec/s0/none"];
    const view: ServerView = {
      ...createFakeServerView(),
      getEphemeralsBySession: () => new Map([[1n, paths]]),
      getWatches: () => ({
        sessionsByPath: new Map(paths.map((path) => [path, []])),
        pathsBySession: [{ sessionId: 1n, paths }],
      }),
    };
    for (const command of ["wchc", "wchp", "dump"] as const) {
      const text = runCommand(command, view);
      expect(text.match(/\/rec\/s0\/\w+/g), command).to.deep.equal(paths);
    }
  });

  it("match ZooKeeper's dump output", () => {
    expect(maskText(runCommand("dump", createFakeServerView()))).to.equal(
      maskText(readGoldenText("4lw/standalone/dump.txt")),
    );
  });

  it("list the same properties as ZooKeeper in envi", () => {
    const text = runCommand("envi", createFakeServerView());
    expect(maskText(text ?? "")).to.equal(maskText(readGoldenText("4lw/standalone/envi.txt")));
  });

  it("list the same mntr metrics as ZooKeeper, in the same order", () => {
    const view = createFakeServerView();
    view.metrics.sets.writePerNamespace.add("rec", 11);
    view.metrics.sets.readPerNamespace.add("rec", 80);
    expect(maskText(runCommand("mntr", view)).split("\n")).to.deep.equal(
      maskText(readGoldenText("4lw/standalone/mntr.txt")).split("\n"),
    );
  });

  it("report the server's latency and packet statistics in mntr", () => {
    const lines = runCommand("mntr", createFakeServerView()).split("\n");
    expect(lines).to.include.members([
      "zk_avg_latency\t2.5846",
      "zk_max_latency\t64",
      "zk_packets_sent\t82",
      "zk_last_client_response_size\t-1",
      "zk_cnt_updatelatency\t65",
      "zk_p999_updatelatency\t64",
    ]);
  });
});

describe("mntr", () => {
  it("prints a whole-number average with a decimal point", () => {
    const view = createFakeServerView();
    view.stats.reset();
    expect(runCommand("mntr", view)).to.contain("zk_avg_latency\t0.0\n").and.contain("zk_max_latency\t0\n");
  });

  it("lists per-namespace quota metrics in the same order as ZooKeeper", () => {
    const createNamespaceValues = (rec: number, app: number, kafka: number) =>
      new Map(Object.entries({ rec, app, kafka }).map(([name, value]) => [name, BigInt(value)]));
    const getQuotaGauges = () => [
      {
        countLimits: createNamespaceValues(5, 5, 5),
        bytesLimits: createNamespaceValues(100, 100, 100),
        countUsages: createNamespaceValues(1, 2, 1),
        bytesUsages: createNamespaceValues(0, 5, 0),
      },
    ];
    const lines = splitWithoutAddedMetrics(runCommand("mntr", createFakeServerView({ getQuotaGauges })));
    const start = lines.indexOf("zk_non_mtls_local_conn_count\t0") + 1;
    expect(lines.slice(start, start + 13)).to.deep.equal([
      "zk_app_quota_bytes_limit_per_namespace\t100",
      "zk_rec_quota_bytes_limit_per_namespace\t100",
      "zk_kafka_quota_bytes_limit_per_namespace\t100",
      "zk_app_quota_count_usage_per_namespace\t2",
      "zk_rec_quota_count_usage_per_namespace\t1",
      "zk_kafka_quota_count_usage_per_namespace\t1",
      "zk_app_quota_count_limit_per_namespace\t5",
      "zk_rec_quota_count_limit_per_namespace\t5",
      "zk_kafka_quota_count_limit_per_namespace\t5",
      "zk_app_quota_bytes_usage_per_namespace\t5",
      "zk_rec_quota_bytes_usage_per_namespace\t0",
      "zk_kafka_quota_bytes_usage_per_namespace\t0",
      "zk_watch_bytes\t0",
    ]);
  });
});

describe("four-letter commands on ensemble members", () => {
  const getMntrLines = (view: ServerView, writtenNamespaces: string[]): string[] => {
    for (const name of writtenNamespaces) view.metrics.sets.writePerNamespace.add(name, 1);
    view.metrics.sets.readPerNamespace.add("rec", 1);
    return maskText(runCommand("mntr", view)).split("\n");
  };

  it("match ZooKeeper's mntr output on a leader, including per-learner metrics", () => {
    const view = createFakeLeaderView();
    for (const sid of ["4", "2", "1"]) {
      view.metrics.sets.learnerHandlerQpSize.add(sid, 1);
      view.metrics.sets.learnerHandlerQpTimeMs.add(sid, 1);
    }
    expect(getMntrLines(view, ["zookeeper", "rec"])).to.deep.equal(
      maskText(readGoldenText("4lw/leader/mntr.txt")).split("\n"),
    );
  });

  it("match ZooKeeper's mntr output on a follower", () => {
    const getQuorumGauges = () => ({ quorumSize: 4, syncedObservers: null, leader: null });
    const view = createFakeServerView({
      mode: "follower",
      peerState: "following - broadcast",
      getQuorumGauges,
    });
    expect(getMntrLines(view, ["rec", "zookeeper"])).to.deep.equal(
      maskText(readGoldenText("4lw/follower/mntr.txt")).split("\n"),
    );
  });

  it("match ZooKeeper's mntr output on an observer", () => {
    const getQuorumGauges = () => ({ quorumSize: 4, syncedObservers: null, leader: null });
    const peerState = "observing - broadcast";
    const view = createFakeServerView({
      mode: "observer",
      peerState,
      observerMasterId: 3,
      getQuorumGauges,
    });
    expect(getMntrLines(view, ["rec", "zookeeper"])).to.deep.equal(
      maskText(readGoldenText("4lw/observer/mntr.txt")).split("\n"),
    );
  });

  it("report proposal sizes since the last srst in a leader's srvr output", () => {
    const view = createFakeLeaderView();
    expect(maskText(runCommand("srvr", view))).to.equal(maskText(readRecording("srvr", "leader")));
    expect(runCommand("srvr", view)).to.match(/\nProposal sizes last\/min\/max: 48\/36\/157\n$/);
    runCommand("srst", view);
    expect(runCommand("srvr", view)).to.match(/: -1\/-1\/-1\n$/);
  });

  it("match ZooKeeper's hash output on a leader", () => {
    expect(runCommand("hash", createFakeLeaderView())).to.equal(readRecording("hash", "leader"));
  });

  it("include the quorum settings and the member list in conf", () => {
    const membership = readGoldenText("4lw/leader/conf.txt").replace(/^[^]*membership: \n/, "");
    const quorum = {
      initLimit: 10,
      syncLimit: 5,
      electionAlg: 3,
      electionPorts: [3888],
      quorumPorts: [2888],
      peerType: 0,
      membership,
    };
    const view = createFakeServerView({ getConf: () => ({ ...recordedConf, serverId: 3, quorum }) });
    expect(maskText(runCommand("conf", view))).to.equal(maskText(readRecording("conf", "leader")));
    const multiPortQuorum = { ...quorum, quorumPorts: [2888, 2889] };
    expect(
      runCommand(
        "conf",
        createFakeServerView({ getConf: () => ({ ...recordedConf, quorum: multiPortQuorum }) }),
      ),
    ).to.contain("\nquorumPort=2888|2889\n");
  });

  it("match ZooKeeper's dump output on a leader, including empty expiry buckets", () => {
    const sessions = [0x100004fce880000n, 0x200004fd05e0000n, 0x300004fcef80000n, 0x400004fd0060000n];
    const buckets = [[], [], [sessions[1]], [sessions[3]], [sessions[2], sessions[0]]];
    const connections = [...createFakeServerView().getConnections()].toReversed();
    const view = createFakeServerView({
      getSessions: () => ({
        local: null,
        global: {
          buckets: buckets.map((elements, i) => ({ timeMs: i * 2000, dueMs: 0, elements })),
          elementCount: 4,
        },
      }),
      getConnectionsByExpiry: () => ({
        buckets: [{ timeMs: 0, dueMs: 0, elements: connections }],
        elementCount: 2,
      }),
      getEphemeralsBySession: () => new Map(sessions.map((session, i) => [session, [`/rec/s${i}/eph`]])),
    });
    const text = runCommand("dump", view);
    expect(maskText(text)).to.equal(maskText(readRecording("dump", "leader")));
    expect(text).to.match(
      /0x200004fd05e0000:\n.*\n0x100004fce880000:\n.*\n0x300004fcef80000:\n.*\n0x400004fd0060000:/,
    );
  });

  it("list global sessions and timeouts in ID order in a learner's dump output", () => {
    const timeoutMsBySession = new Map([4n, 2n, 3n, 1n].map((sid) => [sid * 0x100000000000000n, 10000]));
    const followerDump = runCommand(
      "dump",
      createFakeServerView({ getSessions: () => ({ local: null, global: { timeoutMsBySession } }) }),
    );
    expect(followerDump).to.match(
      /^SessionTracker dump:\nGlobal Sessions\(4\):\n0x100000000000000\t10000ms\n0x200000000000000\t10000ms\n/,
    );
    const localSessions = { buckets: [{ timeMs: 0, dueMs: 0, elements: [5n] }], elementCount: 1 };
    const localAndGlobalDump = runCommand(
      "dump",
      createFakeServerView({ getSessions: () => ({ local: localSessions, global: { timeoutMsBySession } }) }),
    );
    expect(localAndGlobalDump).to.match(
      /^SessionTracker dump:\nLocal Session Sets \(1\)\/\(1\):\n.*\n\t0x5\nGlobal Sessions\(4\):\n/,
    );
    const leaderDump = runCommand(
      "dump",
      createFakeServerView({ getSessions: () => ({ local: localSessions, global: localSessions }) }),
    );
    expect(leaderDump).to.match(/\nLocal Session Sets [^]*\nGlobal Session Sets /);
  });
});

describe("FourLetterCommands", () => {
  const cases: [role: string, whitelist: string, mode: "standalone" | null][] = [
    ["not-serving", "*", null],
    ["whitelist-ruok", "ruok", "standalone"],
  ];
  for (const [role, whitelist, mode] of cases) {
    it(`matches ZooKeeper's response to every command in the ${role} scenario`, () => {
      const view = createFakeServerView({ mode });
      const commands = createCommands(whitelist);
      commands.execute("stmk", view, traceMaskBytes);
      const recordedNames = listRecordedFourLetterCommands(role);
      const recordedCommands = FOUR_LETTER_COMMANDS.filter((name) => recordedNames.includes(name));
      expect(recordedCommands).to.have.length(18);
      for (const command of recordedCommands) {
        const text = joinLines(commands.execute(command, view, traceMaskBytes));
        expect(maskText(text), command).to.equal(maskText(readGoldenText(`4lw/${role}/${command}.txt`)));
      }
    });
  }

  it("expects an 8-byte argument for stmk only if stmk is whitelisted", () => {
    expect(createCommands().getArgumentLength("stmk")).to.equal(8);
    expect(createCommands("ruok").getArgumentLength("stmk")).to.equal(0);
    expect(createCommands().getArgumentLength("ruok")).to.equal(0);
  });

  it("returns a negative trace mask from gtmk after stmk sets it", () => {
    const commands = createCommands();
    expect(joinLines(commands.execute("stmk", createFakeServerView(), new Uint8Array(8).fill(255)))).to.equal(
      "-1",
    );
    expect(joinLines(commands.execute("gtmk", createFakeServerView()))).to.equal("-1");
  });

  it("handles the telnet interrupt sequence according to the whitelist", () => {
    expect(joinLines(createCommands(null).execute(telnetClose, createFakeServerView()))).to.equal(
      "telnet close is not executed because it is not in the whitelist.\n",
    );
    expect(createCommands().execute(telnetClose, createFakeServerView())).to.equal(null);
  });

  it("reports read-only mode in isro and srvr", () => {
    const view = createFakeServerView({ mode: "read-only" });
    expect(runCommand("isro", view)).to.equal("ro");
    expect(runCommand("srvr", view)).to.match(
      /UTC\nREAD-ONLY mode; serving only read-only clients\nLatency[^]*Mode: read-only\n/,
    );
  });
});

describe("cons", () => {
  it("reports only the connection statistics collected since the last crst", () => {
    const view = createFakeServerView();
    runCommand("crst", view);
    expect(runCommand("cons", view)).to.contain(
      ",lop=NA,est=1795388523995,to=10000,lzxid=0xffffffffffffffff,lresp=0,llat=0,minlat=0,",
    );
    for (const { stats } of view.getConnections()) stats.updateForResponse(7, 3n, "GETD", 10, 15);
    expect(runCommand("cons", view)).to.contain(
      ",lop=GETD,est=1795388523995,to=10000,lcxid=0x7,lzxid=0x3,lresp=15,llat=5,minlat=5,avglat=5,maxlat=5)",
    );
  });
});

describe("countResponsePackets", () => {
  it("counts the packets that ZooKeeper would send for a response", () => {
    expect(countResponsePackets("")).to.equal(0);
    expect(countResponsePackets("imok")).to.equal(1);
    // ZooKeeper sent this response in 3 packets. In the recording, its sent count rose from 78 to 82, which
    // includes one packet for ruok.
    expect(countResponsePackets(readGoldenText("4lw/standalone/mntr.txt"))).to.equal(3);
  });
});
