import { expect } from "chai";
import {
  globalOutstandingLimitShare,
  OutstandingRequests,
} from "../../../../src/core/throttle/outstandingRequests.ts";

describe("OutstandingRequests", () => {
  it("pauses reading above the limit and resumes when the connection or the server has capacity", () => {
    const requests = new OutstandingRequests(2);
    const connection = { outstandingCount: 0 };
    requests.inProcess = 2;
    expect(requests.received(connection, 1, 100)).to.equal(false);
    requests.inProcess = 3;
    expect(requests.received(connection, 2, 100)).to.equal(true);
    expect(requests.answered(connection, 1)).to.equal(false);
    expect(requests.answered(connection, 2)).to.equal(true);
    requests.received(connection, 3, 100);
    requests.received(connection, 4, 100);
    requests.inProcess = 2;
    expect(requests.answered(connection, 3)).to.equal(true);
    expect(connection.outstandingCount).to.equal(1);
  });

  it("accepts a few small requests or one large request per connection while the server is full", () => {
    const requests = new OutstandingRequests(100);
    requests.inProcess = 101;
    const connection = { outstandingCount: 0 };
    const isStopped = [1, 2, 3, 4].map((xid) => requests.received(connection, xid, 100));
    expect(isStopped).to.deep.equal([false, false, false, true]);
    const goesOn = [1, 2, 3, 4].map((xid) => requests.answered(connection, xid));
    expect(goesOn).to.deep.equal([false, false, false, true]);
    expect(requests.received(connection, 5, 5000)).to.equal(true);
    requests.inProcess = 8001;
    expect(requests.received({ outstandingCount: 0 }, 1, 100), "too many connections do so").to.equal(true);
  });

  it("also counts the requests in the throttle's queue", () => {
    const requests = new OutstandingRequests(2);
    requests.queued = 3;
    expect(requests.received({ outstandingCount: 0 }, 1, 100)).to.equal(true);
  });

  it("does not count requests whose xid is not positive", () => {
    const requests = new OutstandingRequests(0);
    requests.inProcess = 9;
    const connection = { outstandingCount: 0 };
    for (const xid of [0, -1, -2, -8, -2147483648]) {
      expect(requests.received(connection, xid, 100)).to.equal(false);
      expect(requests.answered(connection, xid)).to.equal(false);
    }
    expect(connection.outstandingCount).to.equal(0);
  });

  it("divides the limit among the servers of an ensemble", () => {
    const shares = [1, 2, 3, 5, 8].map((quorumSize) => globalOutstandingLimitShare(1000, quorumSize));
    expect(shares).to.deep.equal([1000, 1000, 500, 250, 142]);
  });
});
