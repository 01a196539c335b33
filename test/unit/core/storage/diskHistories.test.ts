import { expect } from "chai";
import { DiskHistories, type HistoryDone } from "../../../../src/core/storage/diskHistories.ts";

describe("transactions read from disk for learners", () => {
  /**
   * Returns a `DiskHistories` that records its requests and results in order. The test completes each disk
   * read.
   */
  function subject(): {
    readonly histories: DiskHistories<{ isClosed: boolean }>;
    readonly said: string[];
    ask(name: string): { isClosed: boolean };
    read(bytes: number | null): void;
  } {
    const histories = new DiskHistories<{ isClosed: boolean }>(1000);
    const said: string[] = [];
    const reads: HistoryDone[] = [];
    const ask = (name: string): { isClosed: boolean } => {
      const learner = { isClosed: false };
      histories.ask(
        learner,
        (bytesMax, done) => {
          said.push(`${name} may have ${bytesMax}`);
          reads.push(done);
        },
        (history) => void said.push(`${name} has ${history?.[0].data.length ?? "none"}`),
      );
      return learner;
    };
    const read = (bytes: number | null): void =>
      reads.shift()?.(bytes === null ? null : [{ zxid: 1n, data: new Uint8Array(bytes) }]);
    return { histories, said, ask, read };
  }

  it("are read for one learner at a time, within the remaining memory budget", () => {
    const { histories, said, ask, read } = subject();
    const a = ask("a");
    ask("b");
    expect(said).to.deep.equal(["a may have 1000"]);
    // Each transaction counts as its size plus 200 bytes of overhead.
    read(100);
    read(null);
    ask("c");
    read(300);
    histories.release(a);
    ask("d");
    expect(said.slice(1)).to.deep.equal([
      "a has 100",
      "b may have 700",
      "b has none",
      "c may have 700",
      "c has 300",
      "d may have 500",
    ]);
  });

  it("are neither read nor retained for a learner that has disconnected", () => {
    const { histories, said, ask, read } = subject();
    const [a, b] = [ask("a"), ask("b")];
    ask("c");
    for (const learner of [a, b]) {
      learner.isClosed = true;
      histories.release(learner);
    }
    read(6);
    expect(said).to.deep.equal(["a may have 1000", "c may have 1000"]);
  });
});
