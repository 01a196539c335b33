import { expect } from "chai";
import { searchPicture } from "../../../src/server/console/searchPicture.ts";
import type { OperationsSource } from "../../../src/server/http/operationsSource.ts";
import { MemberLog } from "../../../src/server/peers/memberLog.ts";

const minuteMs = 60_000;

/**
 * Returns the minutes since the last contact with each peer, as reported by member 1 one minute into an
 * election without any votes.
 */
function silentMinutes(memberLog: MemberLog): number[] | undefined {
  const peer = {
    contact: () => ({ state: "looking", forMs: minuteMs, silent: [2n, 3n] }),
    config: { votingMembers: new Set([1n, 2n, 3n]), containsQuorum: () => false, hierarchy: null },
  };
  const source = { machines: { peer }, config: { ensemble: { sid: 1n } }, memberLog };
  const search = searchPicture(source as unknown as OperationsSource);
  return search?.silent.map(({ forMs }) => Math.floor(forMs / minuteMs));
}

describe("The last contact time reported by a member without a leader", () => {
  let log: MemberLog;
  beforeEach(() => {
    log = new MemberLog();
    log.began("follower", 1, 3n);
    log.lost(3n, 5 * minuteMs);
    log.began("looking", 1, null);
  });

  it("uses the last leader contact for another follower, not the start of the election", () => {
    expect(silentMinutes(log)).to.deep.equal([5, 5]);
  });

  it("does not advance when an election connection closes later", () => {
    log.lost(3n);
    expect(silentMinutes(log)).to.deep.equal([5, 5]);
  });
});
