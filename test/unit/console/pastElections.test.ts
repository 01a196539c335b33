import { expect } from "chai";
import {
  electionsOf,
  leaderChanges,
  linkedElection,
  listedElections,
} from "../../../src/console/ensemble/pastElections.ts";
import type { Happening } from "../../../src/console/happenings.ts";

function role(id: number, at: number, leader?: number, epoch = 1): Happening {
  const part =
    leader === undefined ? ({ role: "looking" } as const) : ({ role: "follower", leader } as const);
  return { kind: "role", at, id, epoch, heardMs: 1, members: [], ...part };
}

describe("Past elections", () => {
  const ofOne = [
    role(1, 1000, 3),
    role(1, 60_000),
    role(1, 60_300, 2),
    role(1, 200_000),
    role(1, 200_100, 2),
  ];
  const all = [
    ...electionsOf(ofOne, 1, 200_000),
    ...electionsOf([role(2, 60_020), role(2, 60_290, 2), role(2, 120_000), role(2, 120_200, 3)], 2, 0),
  ];

  it("record the previous leader, except across a restart", () => {
    expect(all.slice(0, 2).map(({ at, before }) => [at, before])).to.deep.equal([
      [60_000, 3],
      [200_000, null],
    ]);
  });

  it("are listed once each, including those seen only by another member", () => {
    expect(listedElections(all, 1).map(({ self, at }) => `${self} ${at}`)).to.deep.equal([
      "1 60000",
      "1 200000",
      "2 120000",
    ]);
  });

  it("count as a leader change once per epoch, not when a member rejoins", () => {
    const elections = [1, 1, 2].flatMap((epoch, i) => [role(1, i * 9000), role(1, i * 9000 + 200, 2, epoch)]);
    expect(leaderChanges(electionsOf(elections, 1, 0)).map(({ at }) => at)).to.deep.equal([0, 18_000]);
  });

  it("are resolved from a link, falling back to another member's history", () => {
    expect(linkedElection(all, 2, 60_290)).to.include({ self: 2, at: 60_020 });
    expect(linkedElection(all, 3, 60_010)).to.include({ self: 1, at: 60_000 });
    expect(linkedElection(all, 3, 90_000)).to.equal(undefined);
  });
});
