import { expect } from "chai";
import { findFirstDifference } from "../../../../../compat/comparisons/fourletter/compareTexts.ts";
import { readGoldenText } from "../../../../harness/golden.ts";

const readRecording = (command: string): string => readGoldenText(`4lw/standalone/${command}.txt`);

describe("findFirstDifference in compat/comparisons/fourletter", () => {
  it("ignores ports, session IDs, timestamps and connection order", () => {
    const consLines = readRecording("cons").split("\n");
    const reorderedOutput = [consLines[1], consLines[0], "", ""]
      .join("\n")
      .replaceAll("<PEER_PORT>", "40123")
      .replace("0x100004f", "0x200004a");
    expect(findFirstDifference("cons", readRecording("cons"), reorderedOutput)).to.equal(null);
    const dump = readRecording("dump").replace(
      /^1 expire at .* 2026:\n(\tip: .*)\n1 expire at .*$/m,
      "2 expire at Mon Jan 01 00:00:00 CET 2024:\n$1",
    );
    expect(dump).not.to.equal(readRecording("dump"));
    expect(findFirstDifference("dump", readRecording("dump"), dump)).to.equal(null);
  });

  const changes: [command: string, search: string | RegExp, replacement: string][] = [
    ["mntr", /(zk_ephemerals_count.*\n)(zk_num_alive_connections.*\n)/, "$2$1"],
    ["mntr", "zk_connection_drop_probability\t0.0", "zk_connection_drop_probability\t0"],
    ["mntr", /zk_sum_rec_write_per_namespace.*\n/, ""],
    ["srvr", "3.9.5", "3.8.4"],
    ["srvr", " UTC", ""],
    ["srvr", "Mode: standalone\n", ""],
    ["cons", "lop=GETD", "lop=GETC"],
    ["cons", ",lcxid=0x3b", ""],
    ["dump", "\t/rec/s0/eph\n", ""],
    ["dump", /\tip: .*\n/, ""],
    ["wchs", "watching 2", "watching 3"],
    ["isro", "rw", "rw\n"],
    ["conf", "tickTime=", "ticktime="],
    ["envi", "user.dir=", "user.directory="],
  ];
  for (const [command, search, replacement] of changes) {
    it(`detects a change from ${JSON.stringify(String(search))} to ${JSON.stringify(replacement)} in ${command} output`, () => {
      const modifiedOutput = readRecording(command).replace(search, replacement);
      expect(modifiedOutput).not.to.equal(readRecording(command));
      expect(findFirstDifference(command, readRecording(command), modifiedOutput)).not.to.equal(null);
    });
  }
});
