import { expect } from "chai";
import { minSharedBytes, shareOrCopy } from "../../../../../protocol/immutableBytes.ts";
import { LearnerHandler } from "../../../../../src/core/zab/leader/learnerHandler.ts";
import { toObserverView } from "../../../../../src/server/admin/status/liveServerView.ts";
import { ServerClock } from "../../../../../src/server/runtime/time/clock.ts";

describe("an observer's status", () => {
  it("counts large values in the queue size, although the queue only references them", () => {
    const observer = new LearnerHandler("127.0.0.1", 0);
    observer.out.shareFromBytes = minSharedBytes;
    observer.out.writeBuffer(shareOrCopy(new Uint8Array(minSharedBytes)));
    expect(observer.out.length).to.equal(4);
    expect(toObserverView(observer, new ServerClock()).queuedBytes).to.equal(4 + minSharedBytes);
  });
});
