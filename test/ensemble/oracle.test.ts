import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { createBody, RawClient, text } from "../support/rawClient.ts";
import { serving, TestEnsemble, type TestMember } from "./testEnsemble.ts";

const createType = 1;
const existsType = 3;

describe("two servers with an oracle", function () {
  this.timeout(60_000);
  let ensemble: TestEnsemble;

  afterEach(() => ensemble.end());

  async function start(member: TestMember, mayLeadAlone: boolean): Promise<void> {
    const oraclePath = join(member.folder, "oracle");
    await writeFile(oraclePath, mayLeadAlone ? "1" : "0");
    await Promise.all([serving(member), member.start({ oraclePath })]);
  }

  /** Sends one request in a new session, and returns its error code. */
  async function send(member: TestMember, type: number, ...body: Buffer[]): Promise<number> {
    const client = await RawClient.open(member.port);
    await client.connect(60_000);
    const { err } = await client.ask(1, type, ...body);
    client.close();
    return err;
  }

  it("converge on the same tree after each has led the same epoch alone", async () => {
    ensemble = await TestEnsemble.make(2, [], { "digest.enabled": false });
    await ensemble.start();
    const [first, second] = ensemble.members;
    await Promise.all([first.stop(), second.stop()]);
    await start(first, true);
    expect(await send(first, createType, createBody("/first"))).to.equal(0);
    await first.stop();
    await start(second, true);
    expect(await send(second, createType, createBody("/second"))).to.equal(0);

    await start(first, false);
    expect(await send(first, existsType, text("/second"), Buffer.of(0))).to.equal(0);
    expect(await send(first, existsType, text("/first"), Buffer.of(0))).to.equal(-101);
  });
});
