import { expect } from "chai";
import { LimitedProgram } from "../support/program.ts";
import { createBody, int, RawClient, text } from "../support/rawClient.ts";

const limitMegabytes = 96;
const dataBytes = 500_000;
const quotaExceeded = -125;
const createType = 1;
const deleteType = 2;

describe("znodes that fill the memory allowed by -Xmx", function () {
  this.timeout(60_000);
  let program: LimitedProgram;
  let client: RawClient;

  beforeEach(async () => {
    program = new LimitedProgram(["--memory", "--port", "0"], { java: `-Xmx${limitMegabytes}m` });
    client = await RawClient.open(await program.ready);
    expect(await client.connect()).to.equal(true);
  });

  afterEach(async () => {
    client.close();
    await program.stop();
  });

  const create = async (path: string): Promise<number> =>
    (await client.ask(1, createType, createBody(path, Buffer.alloc(dataBytes)))).err;
  const remove = async (path: string): Promise<number> =>
    (await client.ask(1, deleteType, text(path), int(-1))).err;

  it("are rejected before the limit is reached, and accepted again after others are deleted", async () => {
    let count = 0;
    while ((await create(`/${count}`)) === 0) count++;
    expect(await create(`/${count}`)).to.equal(quotaExceeded);
    expect(count * dataBytes).to.be.within(limitMegabytes * 0.4 * 2 ** 20, limitMegabytes * 2 ** 20);
    for (let i = 0; i < count; i++) expect(await remove(`/${i}`)).to.equal(0);
    while ((await create("/again")) !== 0) continue;
  });

  it("are accepted if the limit is exceeded only by collectible garbage", async () => {
    for (let i = 0; i < 250; i++) expect([await create("/a"), await remove("/a")]).to.deep.equal([0, 0]);
  });
});
