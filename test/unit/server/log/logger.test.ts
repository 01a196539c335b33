import { expect } from "chai";
import { PeerState } from "../../../../protocol/records/election.ts";
import { runLogLevelCommand } from "../../../../src/server/admin/commands/logging.ts";
import { createServerLog } from "../../../../src/server/log/embeddedLogger.ts";
import { parseLogLevel, type LogLevel } from "../../../../src/server/log/levels.ts";
import { formatLogLine } from "../../../../src/server/log/lineFormat.ts";
import { createLog } from "../../../../src/server/log/logger.ts";
import { createRecordingLogger } from "../../../harness/recordingLogger.ts";

function createCapturingLog(isTerminal: boolean, level: LogLevel = "info") {
  const lines: string[] = [];
  const log = createLog({
    level,
    terminal: isTerminal,
    destination: { write: (line) => void lines.push(line) },
  });
  return { log, lines };
}

const ansiEscapePattern = /\u001b\[[0-9;]*m/g; // oxlint-disable-line no-control-regex

describe("createLog", () => {
  it("writes JSON lines with level, time and message", () => {
    const { log, lines } = createCapturingLog(false);
    log.info({ port: 2181 }, "ready");
    log.debug("not shown");
    expect(lines).to.have.length(1);
    const { time, ...rest } = JSON.parse(lines[0]);
    expect(rest).to.deep.equal({ level: "info", port: 2181, msg: "ready" });
    expect(time).to.match(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/);
    expect(lines[0].endsWith("\n")).to.equal(true);
  });

  it("escapes invisible and bidirectional characters without changing the parsed value", () => {
    const { log, lines } = createCapturingLog(false);
    const path = "/a\u202eb\u200bc\u2028d\u0085é\u{e0041}";
    log.info({ path }, path);
    expect(lines[0]).to.include(String.raw`"msg":"/a\u202eb\u200bc\u2028d\u0085é\udb40\udc41"`);
    expect(JSON.parse(lines[0])).to.include({ path, msg: path });
  });

  it("redacts secrets in fields and messages", () => {
    const { log, lines } = createCapturingLog(false, "trace");
    log.trace({ password: "p1", session: { passwd: "p2" }, auth: "p3", superDigest: "p4" }, "login");
    log.trace("id digest:bob:XsYtpmWm5EQm7Sy9uZ4ZQYkQvEo= asks");
    const text = lines.join("");
    for (const secret of ["p1", "p2", "p3", "p4", "XsYtpmWm5"]) expect(text).not.to.contain(secret);
    expect(text).to.contain("bob:…");
  });

  it("writes human-readable lines to a terminal", () => {
    const { log, lines } = createCapturingLog(true);
    log.warn({ session: "0x1", note: "two words" }, "slow");
    const plainLine = lines[0].replace(ansiEscapePattern, "");
    expect(plainLine).to.match(/^\d\d:\d\d:\d\d\.\d{3} WARN {2}slow session=0x1 note="two words"\n$/);
  });

  it("prints the stack trace below the message on a terminal", () => {
    const { log, lines } = createCapturingLog(true);
    log.error({ err: new Error("full") }, "cannot write");
    expect(lines[0].replace(ansiEscapePattern, "")).to.match(/ERROR cannot write\nError: full\n\s+at /);
  });

  it("writes nothing at the silent level", () => {
    const { log, lines } = createCapturingLog(false, "silent");
    log.fatal("end");
    expect(lines).to.deep.equal([]);
  });
});

describe("createServerLog", () => {
  /** A fake peer whose state the tests change to simulate an election. */
  const peer: { state: PeerState } = { state: PeerState.LOOKING };
  const stateMachines = { core: null, peer };

  it("appends the server ID and current role to each line", () => {
    const { log, lines } = createCapturingLog(false);
    const serverLogger = createServerLog(log, 3n, stateMachines);
    peer.state = PeerState.LOOKING;
    serverLogger.info("one");
    peer.state = PeerState.LEADING;
    serverLogger.warn({ session: "0x1" }, "two");
    log.info("also from the program itself");
    expect(lines[0]).to.match(/"time":"[^"]*","msg":"one","sid":"3","role":"looking"}\n$/);
    expect(lines[1]).to.match(/"session":"0x1","msg":"two","sid":"3","role":"leader"}\n$/);
    expect(JSON.parse(lines[2])).to.include({ role: "leader" });
  });

  it("reports a member that is still loading its data as looking", () => {
    const { log, lines } = createCapturingLog(false);
    createServerLog(log, 3n, { core: null, peer: null }).info("loading");
    expect(JSON.parse(lines[0])).to.include({ sid: "3", role: "looking" });
  });

  it("adds the server ID and role when using a custom logger", () => {
    const calls: unknown[][] = [];
    const recordCall = (...args: unknown[]): void => void calls.push(args);
    const customLogger = {
      trace: recordCall,
      debug: recordCall,
      info: recordCall,
      warn: recordCall,
      error: recordCall,
      fatal: recordCall,
    };
    peer.state = PeerState.FOLLOWING;
    createServerLog(customLogger, 2n, stateMachines).info("one");
    createServerLog(customLogger, 2n, stateMachines).error({ port: 1 }, "two");
    createServerLog(customLogger, null, { core: null, peer: null }).info("alone");
    expect(calls).to.deep.equal([
      [{ sid: "2", role: "follower" }, "one"],
      [{ port: 1, sid: "2", role: "follower" }, "two"],
      ["alone"],
    ]);
  });

  it("omits the role in terminal output for a standalone server", () => {
    const { log, lines } = createCapturingLog(true);
    createServerLog(log, null, { core: null, peer: null }).info("one");
    createServerLog(log, 1n, stateMachines).info("two");
    expect(lines[0].replace(ansiEscapePattern, "")).to.match(/INFO {2}one\n$/);
    expect(lines[1].replace(ansiEscapePattern, "")).to.match(/INFO {2}two sid=1 role=follower\n$/);
  });
});

describe("runLogLevelCommand", () => {
  it("changes the log level at runtime", () => {
    const { log, lines } = createCapturingLog(false);
    log.debug("too early");
    expect(runLogLevelCommand(log, null)).to.deep.equal({ level: "info", error: null });
    expect(runLogLevelCommand(log, "DEBUG")).to.deep.equal({ level: "debug", error: null });
    log.debug("in time");
    expect(runLogLevelCommand(log, "off")).to.deep.equal({ level: "silent", error: null });
    log.fatal("too late");
    expect(lines.map((line) => String(JSON.parse(line).msg))).to.deep.equal([
      "log level changed from info to debug",
      "in time",
      "log level changed from debug to silent",
    ]);
  });

  it("returns an error if the level is unknown or the logger cannot change levels", () => {
    const { log } = createCapturingLog(false);
    expect(runLogLevelCommand(log, "loud"))
      .to.include({ level: "info" })
      .and.property("error")
      .match(/"loud"/);
    expect(runLogLevelCommand(createRecordingLogger([]), "info"))
      .to.include({ level: null })
      .and.property("error")
      .match(/does not support changing the level/);
  });
});

describe("formatLogLine", () => {
  it("escapes cursor control and bidirectional characters", () => {
    const line = formatLogLine(
      JSON.stringify({ level: "info", time: "2026-01-01T00:00:00Z", msg: "a\u001b[2Jb\u202ec" }),
    );
    expect(line.replace(ansiEscapePattern, "")).to.match(/ a\\u001b\[2Jb\\u202ec\n$/);
  });

  it("includes the date and omits colors when not writing to a terminal", () => {
    const line = JSON.stringify({ level: "info", time: "2026-01-01T00:00:00Z", msg: "a", n: 1 });
    expect(formatLogLine(line, false)).to.match(/^20\d\d-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} INFO {2}a n=1\n$/);
  });

  it("returns a line unchanged if it is not a JSON object", () => {
    expect(formatLogLine("plain\n")).to.equal("plain\n");
    expect(formatLogLine("[1]\n")).to.equal("[1]\n");
  });
});

describe("parseLogLevel", () => {
  for (const [text, level] of [
    ["warn", "warn"],
    [" WARN ", "warn"],
    ["WARNING", "warn"],
    ["ALL", "trace"],
    ["off", "silent"],
    ["loud", undefined],
    ["constructor", undefined],
  ] as const) {
    it(`parses ${text} as ${String(level)}`, () => expect(parseLogLevel(text)).to.equal(level));
  }
});
