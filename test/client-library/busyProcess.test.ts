import { expect } from "chai";
import { ConnectResponse, ReplyHeader, Xid } from "../../protocol/index.ts";
import type { ClientPlatform, LinkListener } from "../../src/client/platform.ts";
import { LivenessTracker } from "../../src/client/session/livenessTracker.ts";
import { ServerConnection } from "../../src/client/session/serverConnection.ts";
import { nodeHashFunctions } from "../../src/node/hashFunctions.ts";

/** Simulates a blocked event loop by firing overdue timers before pending replies are read. */
describe("a client whose event loop is blocked", () => {
  let nowMs: number;
  let pendingCallback: (() => void) | null;
  let linkListener: LinkListener | null;
  let actions: string[];
  let platform: ClientPlatform;

  beforeEach(() => {
    [nowMs, pendingCallback, linkListener, actions] = [0, null, null, []];
    platform = {
      nowMs: () => nowMs,
      setTimer(_, callback) {
        pendingCallback = callback;
        return () => {
          if (pendingCallback === callback) pendingCallback = null;
        };
      },
      open(_, listener) {
        linkListener = listener;
        return { send: () => undefined, destroy: () => actions.push("dropped") };
      },
      randomBytes: (count) => new Uint8Array(count),
      digests: nodeHashFunctions,
    };
  });

  /** Advances the clock to `ms` and fires the pending timer, even if it is long overdue. */
  const fireTimerAt = (ms: number): void => {
    const callback = pendingCallback;
    [nowMs, pendingCallback] = [ms, null];
    callback?.();
  };

  it("reads pending replies before declaring a server unresponsive", async () => {
    const listener = { onEvent: () => undefined, onReply: () => undefined };
    const connection = new ServerConnection(platform, { host: "a", port: 1 }, 3000, listener);
    const passwd = new Uint8Array(16);
    const handshake = connection.open({ lastZxidSeen: 0n, timeOut: 3000, sessionId: 0n, passwd }, false);
    linkListener?.onFrame(
      ConnectResponse.encode({ protocolVersion: 0, timeOut: 3000, sessionId: 1n, passwd }),
    );
    await handshake;
    fireTimerAt(2500);
    linkListener?.onFrame(ReplyHeader.encode({ xid: Xid.PING, zxid: 0n, err: 0 }));
    fireTimerAt(2520);
    expect(actions).to.deep.equal([]);
    fireTimerAt(9000);
    fireTimerAt(9020);
    expect(actions).to.deep.equal(["dropped"]);
  });

  it("reads pending replies before failing over or reporting its locks as lost", () => {
    const liveness = new LivenessTracker(platform, {
      timeoutMs: 3000,
      async probe() {
        actions.push("asked");
      },
      failOver: () => actions.push("moved"),
    });
    liveness.onExpiry(() => actions.push("lost"));
    fireTimerAt(3500);
    liveness.confirm(1400);
    fireTimerAt(3520);
    expect(actions).to.deep.equal(["asked"]);
    nowMs = 4399;
    liveness.checkExpiry();
    expect(actions).to.deep.equal(["asked"]);
    nowMs = 4400;
    liveness.checkExpiry();
    expect(actions).to.deep.equal(["asked", "lost"]);
  });
});
