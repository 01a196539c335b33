import { expect } from "chai";
import {
  computeOutstandingLimitShare,
  OutstandingRequests,
} from "../../../../../src/core/requests/limits/outstandingAndLargeRequests.ts";

describe("OutstandingRequests", () => {
  it("pauses a connection until its requests complete or the total drops to the limit", () => {
    const requests = new OutstandingRequests(2);
    const connection = { outstandingCount: 0 };
    requests.inProcess = 2;
    expect(requests.onRequest(connection, 1, 100)).to.equal(false);
    requests.inProcess = 3;
    expect(requests.onRequest(connection, 2, 100)).to.equal(true);
    expect(requests.onReply(connection, 1)).to.equal(false);
    expect(requests.onReply(connection, 2)).to.equal(true);
    requests.onRequest(connection, 3, 100);
    requests.onRequest(connection, 4, 100);
    requests.inProcess = 2;
    expect(requests.onReply(connection, 3)).to.equal(true);
    expect(connection.outstandingCount).to.equal(1);
  });

  it("lets each connection exceed the limit by a few small requests or one large request", () => {
    const requests = new OutstandingRequests(100);
    requests.inProcess = 101;
    const connection = { outstandingCount: 0 };
    const pauseResults = [1, 2, 3, 4].map((xid) => requests.onRequest(connection, xid, 100));
    expect(pauseResults).to.deep.equal([false, false, false, true]);
    const resumeResults = [1, 2, 3, 4].map((xid) => requests.onReply(connection, xid));
    expect(resumeResults).to.deep.equal([false, false, false, true]);
    expect(requests.onRequest(connection, 5, 5000)).to.equal(true);
    requests.inProcess = 8001;
    expect(
      requests.onRequest({ outstandingCount: 0 }, 1, 100),
      "too many connections are above the limit",
    ).to.equal(true);
  });

  it("counts requests in the throttle queue toward the limit", () => {
    const requests = new OutstandingRequests(2);
    requests.queuedCount = 3;
    expect(requests.onRequest({ outstandingCount: 0 }, 1, 100)).to.equal(true);
  });

  it("does not count requests whose xid is not positive", () => {
    const requests = new OutstandingRequests(0);
    requests.inProcess = 9;
    const connection = { outstandingCount: 0 };
    for (const xid of [0, -1, -2, -8, -2147483648]) {
      expect(requests.onRequest(connection, xid, 100)).to.equal(false);
      expect(requests.onReply(connection, xid)).to.equal(false);
    }
    expect(connection.outstandingCount).to.equal(0);
  });

  it("divides the limit among the servers of an ensemble", () => {
    const shares = [1, 2, 3, 5, 8].map((quorumSize) => computeOutstandingLimitShare(1000, quorumSize));
    expect(shares).to.deep.equal([1000, 1000, 500, 250, 142]);
  });
});
