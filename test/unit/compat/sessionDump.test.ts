import { readFileSync } from "node:fs";
import { expect } from "chai";
import { diffSessions, parseSessionDump } from "../../../compat/faults/data-directories/sessionDump.ts";

const readGoldenDump = (name: string): string =>
  readFileSync(new URL(`../../golden/4lw/${name}/dump.txt`, import.meta.url), "utf8");

describe("dumpSessions", () => {
  it("parses ZooKeeper's dump output", () => {
    expect(parseSessionDump(readGoldenDump("standalone"))).to.deep.equal({
      sessions: ["0x100004f9e930000"],
      ephemerals: ["0x100004f9e930000: /rec/s0/eph"],
    });
    const leaderDump = parseSessionDump(readGoldenDump("leader"));
    expect(leaderDump.sessions).to.have.lengthOf(4);
    expect(leaderDump.ephemerals[3]).to.equal("0x400004fd0060000: /rec/s3/eph");
    expect(() => parseSessionDump("dump is not executed")).to.throw("this is no session dump");
  });

  it("reports sessions and ephemerals that exist on only one server", () => {
    const [left, right] = [
      parseSessionDump(readGoldenDump("standalone")),
      { sessions: ["0x1"], ephemerals: [] },
    ];
    expect(diffSessions([left, right], ["left", "right"])).to.deep.equal([
      "session 0x100004f9e930000: only at left",
      "session 0x1: only at right",
      "ephemerals of 0x100004f9e930000: /rec/s0/eph: only at left",
    ]);
    expect(diffSessions([left, left], ["left", "right"])).to.deep.equal([]);
  });
});
