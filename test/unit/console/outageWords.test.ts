import { expect } from "chai";
import { clockTime } from "../../../src/console/timeWords.ts";
import { missingWords, searchWords } from "../../../src/console/outage/outageWords.ts";

const now = Date.now();
const seconds = (count: number): number => count * 1000;

describe("The words for an outage", () => {
  it("say how many answer, how many are needed, and who has been silent since when", () => {
    const silent = [2, 3].map((id) => ({ id, forMs: seconds(44) }));
    const search = { forMs: seconds(40), voters: 3, needed: 2, isQuorum: false, silent };
    expect(searchWords(search, now)).to.deep.equal({
      lasting: "No leader for 40 seconds.",
      rest: `1 of 3 members answers: a majority needs 2, so nobody can write. Members 2 and 3 have been silent since ${clockTime(now - seconds(44))}.`,
    });
  });

  it("do not take the start of a member for the begin of the outage", () => {
    const search = {
      forMs: seconds(8),
      voters: 2,
      needed: 2,
      isQuorum: false,
      silent: [{ id: 2, forMs: seconds(8) }],
    };
    const words = searchWords(search, now, false, now - seconds(8));
    expect(words?.lasting).to.equal("No leader for at least 8 seconds.");
    expect(words?.rest).to.match(/silent since [^.]+ or longer\.$/);
  });

  it("name a member that answers and has no vote", () => {
    const search = {
      forMs: seconds(40),
      voters: 3,
      needed: 2,
      isQuorum: false,
      silent: [],
      withoutData: [1, 2],
    };
    expect(searchWords(search, now)?.rest).to.match(
      /nobody can write. Member 1 has no vote: .* Member 2 has no/,
    );
  });

  it("name members apart that went at other times, and no number that groups and weights hide", () => {
    const silent = [
      { id: 1, forMs: seconds(600) },
      { id: 4, forMs: seconds(20) },
    ];
    const rest = searchWords({ forMs: seconds(20), voters: 5, isQuorum: false, silent }, now)?.rest;
    expect(rest).to.equal(
      `3 of 5 members answer: too few for a majority, so nobody can write. Member 1 has been silent since ${clockTime(now - seconds(600))}. Member 4 has been silent since ${clockTime(now - seconds(20))}.`,
    );
  });

  it("name a member that the leader misses, but count nothing that only the leader could know", () => {
    const leader = { id: 1, address: "", role: "leader" } as const;
    const gone = { id: 3, address: "", role: "gone", silentMs: seconds(9) } as const;
    expect(missingWords([leader, { id: 2, address: "", role: "follower" }, gone], now)).to.equal(
      `2 of 3 members answer the leader. Member 3 has been silent since ${clockTime(now - seconds(9))}.`,
    );
    expect(missingWords([leader, { id: 2, address: "", role: "unknown" }, gone], now)).to.equal(null);
    expect(missingWords([leader], now)).to.equal(null);
  });

  it("say nothing of an election that is as short as most", () => {
    const search = { voters: 3, needed: 2, isQuorum: true, silent: [] };
    expect(searchWords({ ...search, forMs: 300 }, now)).to.equal(null);
    expect(searchWords({ ...search, forMs: seconds(5) }, now)?.rest).to.equal(
      "3 of 3 members answer: they are electing one.",
    );
    expect(searchWords({ ...search, forMs: seconds(5) }, now, true)?.rest).to.match(/^3 of 3 voting members/);
  });
});
