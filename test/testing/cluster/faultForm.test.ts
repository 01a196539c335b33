import { expect } from "chai";
import { ZabraError } from "../../../src/core/zabraError.ts";
import { readFault } from "../../../src/testing/cluster/faultForm.ts";

describe("a fault specification", () => {
  const refusals: readonly (readonly [unknown, string])[] = [
    [undefined, 'a fault is missing; write an object such as {"do":"lose-reply","on":{"op":"create"}}'],
    [{ do: "lose-repl" }, 'do is "lose-repl"; write lose-reply, drop-request, reset'],
    [{ do: "reset", time: 2 }, "a fault has no field time; write do, on, times, share, ms or code"],
    [{ do: "reset", on: { ops: "create" } }, "on has no field ops; write op, path, session or server"],
    [{ do: "reset", on: { op: "mkdir" } }, 'op is "mkdir"; write create, delete, set, get'],
    [{ do: "reset", on: { path: "locks" } }, 'path is "locks"; write the whole path from / on'],
    [
      { do: "reset", on: { session: "mine" } },
      'session is "mine"; write the id as sessions() has it, such as',
    ],
    [{ do: "reset", on: { session: 2 ** 60 } }, "a number of this size has lost digits"],
    [{ do: "reset", on: { server: 4 } }, "server is 4; write a number from 1 to 3"],
    [{ do: "reset", times: -1 }, "times is -1; write how often it strikes, or 0"],
    [{ do: "reset", share: 50 }, "share is 50; write a part of 1"],
    [{ do: "reset", ms: 5 }, "reset takes no ms; remove it, or write delay, delay-event or slow-disk"],
    [{ do: "delay" }, 'ms is missing; write for how many milliseconds, as in {"do":"delay","ms":200}'],
    [{ do: "error" }, 'code is missing; write the name of an error, such as "ConnectionLoss"'],
    [{ do: "error", code: "Oops" }, 'code is "Oops"; write the name of an error'],
    [{ do: "error", code: -4, on: { op: "connect" } }, "a connect has no error code in its answer"],
    [{ do: "slow-disk", ms: 5, on: { op: "set" } }, "slow-disk strikes the disk of a server, not a request"],
    [{ do: "delay-event", ms: 5, on: { op: "get" } }, 'op is "get"; write create, delete, set or children'],
  ];
  for (const [written, text] of refusals)
    it(`is rejected with a suggested correction: ${JSON.stringify(written)}`, () => {
      expect(() => readFault(written, 3)).to.throw(ZabraError, text);
    });

  for (const [code, number] of [
    ["ConnectionLoss", -4],
    ["CONNECTIONLOSS", -4],
    ["NO_NODE", -101],
    ["NodeExistsException", -110],
    ["SystemError", -1],
    [-112, -112],
  ] as const)
    it(`accepts the error code ${code}`, () => {
      expect(readFault({ do: "error", code }, 1).code).to.equal(number);
    });

  it("matches any request and triggers once by default", () => {
    const { times, share, op, path, sessionIds, server } = readFault({ do: "reset" }, 1);
    expect([times, share, op, path, sessionIds, server]).to.deep.equal([1, 1, null, null, null, null]);
    expect(readFault({ do: "reset", times: 0 }, 1).times).to.equal(Infinity);
  });

  const id = -0x6fffa2b3c4d0000n;
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(id);
  for (const [what, session] of [
    ["a bigint", id],
    ["an unsigned bigint", BigInt.asUintN(64, id)],
    ["text with 0x", "0xf90005d4c3b30000"],
    ["text without 0x", "F90005D4C3B30000"],
    ["a signed number as text", String(id)],
    ["the bytes of node-zookeeper-client", bytes],
  ] as const)
    it(`accepts a session ID as ${what}`, () => {
      expect(readFault({ do: "reset", on: { session } }, 1).sessionIds).to.deep.equal([id]);
    });

  it("interprets an all-digit session ID as decimal first, then as hexadecimal", () => {
    expect(readFault({ do: "reset", on: { session: "100000000000000" } }, 1).sessionIds).to.deep.equal([
      100000000000000n,
      0x100000000000000n,
    ]);
  });

  it("accepts ZooKeeper's operation names", () => {
    expect(readFault({ do: "reset", on: { op: "getData" } }, 1).op).to.equal("get");
    expect(readFault({ do: "reset", on: { op: "create2" } }, 1).op).to.equal("create");
  });
});
