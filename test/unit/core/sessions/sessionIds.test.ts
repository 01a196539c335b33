import { expect } from "chai";
import { initialSessionId, SessionIds } from "../../../../src/core/sessions/sessionIds.ts";

describe("session IDs", () => {
  it("combine the server ID, the clock and a 16-bit counter, as on the recorded server", () => {
    const ids = new SessionIds(1, 0x25af09);
    expect(ids.next()).to.equal(0x1000025af090000n);
    expect(ids.next()).to.equal(0x1000025af090001n);
  });

  it("do not let the clock overflow into the server ID byte", () => {
    expect(initialSessionId(1, 2 ** 40 + 5)).to.equal(0x100000000050000n);
    expect(initialSessionId(1, 2 ** 39)).to.equal(0x180000000000000n);
  });

  it("are signed and skip the ID reserved for containers", () => {
    expect(initialSessionId(255, 1)).to.equal(BigInt.asIntN(64, 0xff00000000010000n));
    expect(initialSessionId(128, 0)).to.equal(-(1n << 63n) + 1n);
    expect(initialSessionId(128, 2 ** 40)).to.equal(-(1n << 63n) + 1n);
  });
});
