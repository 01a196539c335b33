import { expect } from "chai";
import {
  computeInitialSessionId,
  SessionIdGenerator,
} from "../../../../../src/core/requests/sessions/sessionTracker.ts";

describe("session ID generation", () => {
  it("combines the server ID, the clock and a 16-bit counter, like ZooKeeper", () => {
    const generator = new SessionIdGenerator(1, 0x25af09);
    expect(generator.next()).to.equal(0x1000025af090000n);
    expect(generator.next()).to.equal(0x1000025af090001n);
  });

  it("does not let the clock overflow into the server ID byte", () => {
    expect(computeInitialSessionId(1, 2 ** 40 + 5)).to.equal(0x100000000050000n);
    expect(computeInitialSessionId(1, 2 ** 39)).to.equal(0x180000000000000n);
  });

  it("never returns the ephemeralOwner value that is reserved for container nodes", () => {
    expect(computeInitialSessionId(255, 1)).to.equal(BigInt.asIntN(64, 0xff00000000010000n));
    expect(computeInitialSessionId(128, 0)).to.equal(-(1n << 63n) + 1n);
    expect(computeInitialSessionId(128, 2 ** 40)).to.equal(-(1n << 63n) + 1n);
  });
});
