import { expect } from "chai";
import { ConnectResponse, ReplyHeader, Xid } from "../../protocol/index.ts";
import type { ClientWorld, LinkEvents } from "../../src/client/clientWorld.ts";
import { ServerConnection } from "../../src/client/serverConnection.ts";
import { SessionProof } from "../../src/client/sessionProof.ts";
import { nodeHashFunctions } from "../../src/node/nodeHashFunctions.ts";

/** Simulates a busy process, in which timers fire late while replies are waiting to be read. */
describe("a client in a busy process", () => {
  let nowMs: number;
  let due: (() => void) | null;
  let link: LinkEvents | null;
  let log: string[];
  let world: ClientWorld;

  beforeEach(() => {
    [nowMs, due, link, log] = [0, null, null, []];
    world = {
      nowMs: () => nowMs,
      after(_, run) {
        due = run;
        return () => {
          if (due === run) due = null;
        };
      },
      open(_, events) {
        link = events;
        return { send: () => undefined, drop: () => log.push("dropped") };
      },
      randomBytes: (count) => new Uint8Array(count),
      digests: nodeHashFunctions,
    };
  });

  /** Fires the next timer at the given time, however late that is. */
  const timerAt = (ms: number): void => {
    const run = due;
    [nowMs, due] = [ms, null];
    run?.();
  };

  it("reads pending replies before declaring a server unresponsive", async () => {
    const events = { onEvent: () => undefined, onAnswer: () => undefined };
    const connection = new ServerConnection(world, { host: "a", port: 1 }, 3000, events);
    const passwd = new Uint8Array(16);
    const opened = connection.open({ lastZxidSeen: 0n, timeOut: 3000, sessionId: 0n, passwd }, false);
    link?.onFrame(ConnectResponse.encode({ protocolVersion: 0, timeOut: 3000, sessionId: 1n, passwd }));
    await opened;
    timerAt(2500);
    link?.onFrame(ReplyHeader.encode({ xid: Xid.PING, zxid: 0n, err: 0 }));
    timerAt(2520);
    expect(log).to.deep.equal([]);
    timerAt(9000);
    timerAt(9020);
    expect(log).to.deep.equal(["dropped"]);
  });

  it("reads pending replies before giving up its locks or switching servers", () => {
    const proof = new SessionProof(world, {
      timeoutMs: 3000,
      async askForProof() {
        log.push("asked");
      },
      changeServer: () => log.push("moved"),
    });
    proof.whenTooOld(() => log.push("lost"));
    timerAt(3500);
    proof.note(1400);
    timerAt(3520);
    expect(log).to.deep.equal(["asked"]);
    nowMs = 4399;
    proof.endIfTooOld();
    expect(log).to.deep.equal(["asked"]);
    nowMs = 4400;
    proof.endIfTooOld();
    expect(log).to.deep.equal(["asked", "lost"]);
  });
});
