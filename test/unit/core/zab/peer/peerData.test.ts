import { expect } from "chai";
import { PeerData } from "../../../../../src/core/zab/peer/peerData.ts";
import { noop, stub } from "./fixtures.ts";

/** Creates the data of a peer at zxid 5. */
function setUp(loaderState: object = {}) {
  const loader = { isDigestValid: true, hasPossibleGap: false, applyTxn: noop, ...loaderState };
  return new PeerData(stub(), stub(), stub({ add: noop }), stub(loader), { accepted: 1, current: 1 }, 5n);
}

const createTxn = (zxid: bigint) => ({ zxid, data: new Uint8Array(0) });

describe("PeerData", () => {
  it("is suspect after a digest mismatch or a possible gap, except on an unlisted observer", () => {
    for (const loaderState of [{ isDigestValid: false }, { hasPossibleGap: true }]) {
      const data = setUp(loaderState);
      expect(data.isSuspect).to.equal(true);
      data.unlistedObserver = stub();
      expect(data.isSuspect).to.equal(false);
    }
  });

  it("is suspect if its files are corrupt", () => {
    const data = setUp();
    data.corruption = stub();
    expect(data.isSuspect).to.equal(true);
  });

  it("applies each transaction once, and shows it to an unlisted observer", () => {
    const data = setUp();
    const zxids: bigint[] = [];
    data.unlistedObserver = stub({ onApplied: ({ zxid }: { zxid: bigint }) => zxids.push(zxid) });
    for (const zxid of [5n, 6n]) data.apply(createTxn(zxid));
    data.onCommitted(createTxn(7n));
    expect(zxids).to.deep.equal([6n, 7n]);
  });

  it("offers a transaction to the suspended clients, if there are any", () => {
    const results: unknown[] = [];
    const applyTxn = (...args: unknown[]) => results.push((args[3] as (() => boolean) | undefined)?.());
    const data = setUp({ applyTxn });
    data.apply(createTxn(6n));
    data.suspendedClients = stub({ tryApply: () => true });
    data.apply(createTxn(7n));
    expect(results).to.deep.equal([undefined, true]);
  });
});
