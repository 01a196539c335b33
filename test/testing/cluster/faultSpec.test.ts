import { expect } from "chai";
import { parseFault } from "../../../src/testing/cluster/faults.ts";
import { ZabraError } from "../../../src/util/zabraError.ts";

describe("parseFault", () => {
  const invalidSpecs: readonly (readonly [unknown, string])[] = [
    [
      undefined,
      'invalid fault: missing; expected an object such as {"do":"lose-reply","on":{"op":"create"}}',
    ],
    [{ do: "lose-repl" }, 'invalid "do" value: "lose-repl"; use lose-reply, drop-request, reset'],
    [{ do: "reset", time: 2 }, 'unknown field "time" in fault; use do, on, times, share, ms or code'],
    [{ do: "reset", on: { ops: "create" } }, 'unknown field "ops" in on; use op, path, session or server'],
    [{ do: "reset", on: { op: "mkdir" } }, 'invalid "op" value: "mkdir"; use create, delete, set, get'],
    [{ do: "reset", on: { path: "locks" } }, 'invalid "path" value: "locks"; use an absolute path'],
    [
      { do: "reset", on: { session: "mine" } },
      'invalid session ID: "mine"; use the ID as returned by sessions(), such as',
    ],
    [{ do: "reset", on: { session: 2 ** 60 } }, "a number this large has lost precision"],
    [{ do: "reset", on: { server: 4 } }, 'invalid "server" value: 4; expected a number from 1 to 3'],
    [
      { do: "reset", times: -1 },
      'invalid "times" value: -1; expected the number of times the fault triggers, or 0',
    ],
    [{ do: "reset", share: 50 }, 'invalid "share" value: 50; expected a number greater than 0 and at most 1'],
    [
      { do: "reset", ms: 5 },
      'reset does not accept "ms"; remove the field, or use delay, delay-event or slow-disk',
    ],
    [
      { do: "delay" },
      'invalid "ms" value: missing; expected a duration in milliseconds, as in {"do":"delay","ms":200}',
    ],
    [
      { do: "error" },
      'invalid "code" value: missing; expected an error number or name, such as "ConnectionLoss"',
    ],
    [{ do: "error", code: "Oops" }, 'invalid "code" value: "Oops"; expected an error number or name'],
    [{ do: "error", code: -4, on: { op: "connect" } }, "a connect response cannot carry an error code"],
    [{ do: "slow-disk", ms: 5, on: { op: "set" } }, "slow-disk applies to a server's disk, not to a request"],
    [
      { do: "delay-event", ms: 5, on: { op: "get" } },
      'invalid "op" value: "get"; use create, delete, set or children',
    ],
  ];
  for (const [spec, expectedMessage] of invalidSpecs)
    it(`rejects ${JSON.stringify(spec)} with a descriptive error`, () => {
      expect(() => parseFault(spec, 3)).to.throw(ZabraError, expectedMessage);
    });

  for (const [code, expectedCode] of [
    ["ConnectionLoss", -4],
    ["CONNECTIONLOSS", -4],
    ["NO_NODE", -101],
    ["NodeExistsException", -110],
    ["SystemError", -1],
    [-112, -112],
  ] as const)
    it(`accepts the error code ${code}`, () => {
      expect(parseFault({ do: "error", code }, 1).code).to.equal(expectedCode);
    });

  it("defaults to a fault that matches any request and triggers once", () => {
    const { times, share, op, path, sessionIds, server } = parseFault({ do: "reset" }, 1);
    expect([times, share, op, path, sessionIds, server]).to.deep.equal([1, 1, null, null, null, null]);
    expect(parseFault({ do: "reset", times: 0 }, 1).times).to.equal(Infinity);
  });

  const id = -0x6fffa2b3c4d0000n;
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(id);
  for (const [description, session] of [
    ["a bigint", id],
    ["an unsigned bigint", BigInt.asUintN(64, id)],
    ["a hex string with a 0x prefix", "0xf90005d4c3b30000"],
    ["a hex string without a prefix", "F90005D4C3B30000"],
    ["a signed decimal string", String(id)],
    ["a node-zookeeper-client buffer", bytes],
  ] as const)
    it(`accepts a session ID as ${description}`, () => {
      expect(parseFault({ do: "reset", on: { session } }, 1).sessionIds).to.deep.equal([id]);
    });

  it("interprets an all-digit session ID as both decimal and hexadecimal", () => {
    expect(parseFault({ do: "reset", on: { session: "100000000000000" } }, 1).sessionIds).to.deep.equal([
      100000000000000n,
      0x100000000000000n,
    ]);
  });

  it("accepts ZooKeeper's operation names", () => {
    expect(parseFault({ do: "reset", on: { op: "getData" } }, 1).op).to.equal("get");
    expect(parseFault({ do: "reset", on: { op: "create2" } }, 1).op).to.equal("create");
  });
});
