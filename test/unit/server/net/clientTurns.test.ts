import { expect } from "chai";
import { ClientTurns, TurnOutput, type WaitingClient } from "../../../../src/server/net/clientTurns.ts";

const crowd = 5000;
const clock = { monotonicMs: 1_000_000 };

describe("ClientTurns", () => {
  let served = 0;
  const client = (servedMs: number): WaitingClient => ({
    servedMs,
    isAtWork: false,
    goOn: () => void served++,
  });
  beforeEach(() => (served = 0));

  it("spreads a burst of waking clients over many iterations, and serves an active client in each", async () => {
    const turns = new ClientTurns<WaitingClient>(clock);
    const atWork = client(clock.monotonicMs - 100);
    for (let i = 0; i < crowd; i++) {
      const woken = client(clock.monotonicMs - 10_000);
      if (turns.takePlace(woken)) served++;
      else turns.wait(woken);
    }
    expect(served).to.be.lessThan(1000);
    let turnCount = 0;
    for (; served < crowd; turnCount++) {
      const before = served;
      expect(turns.takePlace(atWork)).to.equal(true);
      await new Promise((resolve) => setImmediate(resolve));
      expect(served - before).to.be.within(1, 1000);
    }
    expect(turnCount).to.be.greaterThan(5);
  });

  it("has capacity for other clients in the next iteration", () => {
    const turns = new ClientTurns<WaitingClient>(clock);
    while (turns.takePlace(client(-Infinity))) served++;
    expect(turns.takePlace(client(-Infinity))).to.equal(false);
    turns.end();
    expect(turns.takePlace(client(-Infinity))).to.equal(true);
  });
});

describe("TurnOutput", () => {
  it("writes to the newest client ahead of a large backlog, and to each client once", () => {
    const output = new TurnOutput<{ id: number }>();
    for (let id = 0; id < crowd; id++) output.push({ id });
    const written: number[] = [];
    const write = ({ id }: { id: number }): void => void written.push(id);
    for (let newcomer = crowd, goesOn = true; goesOn; newcomer++) {
      const before = written.length;
      output.push({ id: newcomer });
      goesOn = output.writePortion(write);
      expect(written.length - before).to.be.lessThan(1000);
      expect(written).to.include(newcomer);
    }
    expect(new Set(written).size).to.equal(written.length);
    expect(written.filter((id) => id < crowd)).to.have.length(crowd);
  });
});
