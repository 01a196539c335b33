import { expect } from "chai";
import { LoginPace, WrongLoginLines } from "../../../../src/server/admin/wrongLogins.ts";

const guesser = "10.0.0.7";

describe("password guesses", () => {
  let pace: LoginPace;
  let waits: number[];
  beforeEach(() => {
    pace = new LoginPace();
    waits = [];
  });

  const pause = (ms: number): Promise<void> => {
    waits.push(ms);
    return Promise.resolve();
  };
  const turn = (address: string, nowMs: number): Promise<boolean> => pace.turn(address, nowMs, pause);

  /** Makes `count` sequential guesses, each as soon as the previous one gets its response. */
  async function guess(count: number, address = guesser, startMs = 0): Promise<number> {
    let nowMs = startMs;
    for (let i = 0; i < count; i++) {
      const before = waits.length;
      expect(await turn(address, nowMs)).to.equal(true);
      nowMs += waits.slice(before).reduce((sum, ms) => sum + ms, 0);
      pace.wrong(address, nowMs);
    }
    return nowMs;
  }

  it("are not delayed for the first five attempts, then are limited to one per second", async () => {
    expect(await guess(5)).to.equal(0);
    expect(await guess(3)).to.equal(3000);
  });

  it("do not slow down other addresses", async () => {
    await guess(6);
    expect([await turn("10.0.0.8", 0), waits.length]).to.deep.equal([true, 1]);
  });

  it("are throttled per IPv6 network, because a single client may own a whole network", async () => {
    await guess(5, "2001:db8:0:1:0:0:0:1");
    await turn("2001:db8:0:1:5:6:7:8", 0);
    await turn("2001:db8:0:2:0:0:0:1", 0);
    expect(waits).to.deep.equal([1000]);
  });

  it("are rejected if too many arrive concurrently", async () => {
    await guess(5);
    const turns = await Promise.all(Array.from({ length: 20 }, () => turn(guesser, 0)));
    expect(turns.filter(Boolean)).to.have.length(3);
    expect(waits).to.deep.equal([1000, 2000, 3000]);
  });

  it("are forgotten after a successful authentication or after a minute", async () => {
    await guess(6);
    pace.right(guesser);
    expect(await guess(5, guesser, 2000)).to.equal(2000);
    expect(await guess(5, guesser, 62_001)).to.equal(62_001);
  });

  it("are tracked for at most 1,000 addresses", async () => {
    await guess(5);
    for (let i = 0; i < 1000; i++) pace.wrong(`10.1.${i >> 8}.${i & 255}`, 1);
    await turn(guesser, 1);
    expect(waits).to.deep.equal([]);
  });

  it("are logged once immediately, then summarized with counts every ten seconds", () => {
    const lines: string[] = [];
    const later: (() => void)[] = [];
    let isOver = false;
    const log = new WrongLoginLines(
      (line) => lines.push(line),
      () => isOver,
      (run, ms) => {
        expect(ms).to.equal(10_000);
        later.push(run);
      },
    );
    for (let i = 0; i < 300; i++) log.add(guesser);
    for (let i = 0; i < 12; i++) log.add(`10.1.0.${i}`);
    later.shift()?.();
    const head = "AdminServer: wrong or refused logins: ";
    expect(lines[0]).to.equal(`${head}1 from ${guesser}`);
    expect(lines[1]).to.match(/299 from 10\.0\.0\.7, 1 from 10\.1\.0\.0, .*, 3 from other addresses$/);
    later.shift()?.();
    expect([lines.length, later.length]).to.deep.equal([2, 0]);
    log.add(guesser);
    log.add(guesser);
    isOver = true;
    later.shift()?.();
    expect([lines.length, later.length]).to.deep.equal([3, 0]);
  });
});
