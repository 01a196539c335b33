import { expect } from "chai";
import { AuthFailureLog, AuthThrottle } from "../../../../src/server/admin/authThrottle.ts";

const clientAddress = "10.0.0.7";

describe("authentication throttling", () => {
  let throttle: AuthThrottle;
  let delaysMs: number[];
  beforeEach(() => {
    throttle = new AuthThrottle();
    delaysMs = [];
  });

  const recordDelay = (ms: number): Promise<void> => {
    delaysMs.push(ms);
    return Promise.resolve();
  };
  const admitAttempt = (address: string, nowMs: number): Promise<boolean> =>
    throttle.waitForAttempt(address, nowMs, recordDelay);

  /** Makes `count` failed attempts back to back, and returns the simulated time after the last attempt. */
  async function makeFailedAttempts(count: number, address = clientAddress, startMs = 0): Promise<number> {
    let nowMs = startMs;
    for (let i = 0; i < count; i++) {
      const previousDelayCount = delaysMs.length;
      expect(await admitAttempt(address, nowMs)).to.equal(true);
      nowMs += delaysMs.slice(previousDelayCount).reduce((sum, ms) => sum + ms, 0);
      throttle.recordFailure(address, nowMs);
    }
    return nowMs;
  }

  it("allows one attempt per second after five failures", async () => {
    expect(await makeFailedAttempts(5)).to.equal(0);
    expect(await makeFailedAttempts(3)).to.equal(3000);
  });

  it("does not delay attempts from other addresses", async () => {
    await makeFailedAttempts(6);
    expect([await admitAttempt("10.0.0.8", 0), delaysMs.length]).to.deep.equal([true, 1]);
  });

  it("groups IPv6 clients by /64 prefix", async () => {
    await makeFailedAttempts(5, "2001:db8:0:1:0:0:0:1");
    await admitAttempt("2001:db8:0:1:5:6:7:8", 0);
    await admitAttempt("2001:db8:0:2:0:0:0:1", 0);
    expect(delaysMs).to.deep.equal([1000]);
  });

  it("rejects further attempts while three are already being delayed", async () => {
    await makeFailedAttempts(5);
    const admissions = await Promise.all(Array.from({ length: 20 }, () => admitAttempt(clientAddress, 0)));
    expect(admissions.filter(Boolean)).to.have.length(3);
    expect(delaysMs).to.deep.equal([1000, 2000, 3000]);
  });

  it("resets the failure count after a successful attempt or after one minute", async () => {
    await makeFailedAttempts(6);
    throttle.recordSuccess(clientAddress);
    expect(await makeFailedAttempts(5, clientAddress, 2000)).to.equal(2000);
    expect(await makeFailedAttempts(5, clientAddress, 62_001)).to.equal(62_001);
  });

  it("tracks at most 1,000 addresses", async () => {
    await makeFailedAttempts(5);
    for (let i = 0; i < 1000; i++) throttle.recordFailure(`10.1.${i >> 8}.${i & 255}`, 1);
    await admitAttempt(clientAddress, 1);
    expect(delaysMs).to.deep.equal([]);
  });

  it("logs the first failure immediately and summarizes later failures every ten seconds", () => {
    const lines: string[] = [];
    const scheduledCallbacks: (() => void)[] = [];
    let isStopped = false;
    const log = new AuthFailureLog(
      (line) => lines.push(line),
      () => isStopped,
      (callback, ms) => {
        expect(ms).to.equal(10_000);
        scheduledCallbacks.push(callback);
      },
    );
    for (let i = 0; i < 300; i++) log.add(clientAddress);
    for (let i = 0; i < 12; i++) log.add(`10.1.0.${i}`);
    scheduledCallbacks.shift()?.();
    const prefix = "AdminServer: wrong or refused logins: ";
    expect(lines[0]).to.equal(`${prefix}1 from ${clientAddress}`);
    expect(lines[1]).to.match(/299 from 10\.0\.0\.7, 1 from 10\.1\.0\.0, .*, 3 from other addresses$/);
    scheduledCallbacks.shift()?.();
    expect([lines.length, scheduledCallbacks.length]).to.deep.equal([2, 0]);
    log.add(clientAddress);
    log.add(clientAddress);
    isStopped = true;
    scheduledCallbacks.shift()?.();
    expect([lines.length, scheduledCallbacks.length]).to.deep.equal([3, 0]);
  });
});
