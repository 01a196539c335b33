import { expect } from "chai";
import { MemoryGroup } from "../support/memoryGroup.ts";
import { LimitedProgram } from "../support/program.ts";
import { createBody, frame, int, RawClient, text } from "../support/rawClient.ts";

const containerMegabytes = 320;
const quotaExceeded = -125;
const createType = 1;
const deleteType = 2;
/** The znode size for each round, in bytes. */
const sizes = [10_000, 1000, 20_000];
const bytesAtOnce = 200_000;

describe("znodes that fill a container's memory", function () {
  this.timeout(180_000);
  let group: MemoryGroup | null = null;
  let program: LimitedProgram | null = null;
  let client: RawClient | null = null;

  afterEach(async () => {
    client?.close();
    await program?.stop();
    group?.remove();
  });

  /** Pipelines the requests and returns their error codes. */
  async function askAll(asked: RawClient, type: number, bodies: readonly Buffer[]): Promise<number[]> {
    asked.socket.write(Buffer.concat(bodies.map((body, i) => frame(int(i + 1), int(type), body))));
    const errors: number[] = [];
    while (errors.length < bodies.length) {
      const reply = await asked.next();
      if (reply === null) throw new Error("the client was disconnected");
      errors.push(reply.err);
    }
    return errors;
  }

  /**
   * Creates znodes until one is rejected and at least `bytesMin` bytes have been written. Returns the created
   * paths.
   */
  async function fill(asked: RawClient, dataBytes: number, bytesMin: number): Promise<string[]> {
    const paths: string[] = [];
    const atOnce = Math.ceil(bytesAtOnce / dataBytes);
    for (let count = 0; ; count += atOnce) {
      const next = Array.from({ length: atOnce }, (_, i) => `/${dataBytes}-${count + i}`);
      const bodies = next.map((path) => createBody(path, Buffer.alloc(dataBytes, 1)));
      const errors = await askAll(asked, createType, bodies);
      paths.push(...next.filter((_, i) => errors[i] === 0));
      if (errors.includes(quotaExceeded) && paths.length * dataBytes >= bytesMin) return paths;
    }
  }

  it("are rejected before memory runs out, and accepted again after others are deleted", async function () {
    group = MemoryGroup.make("zabra-test", containerMegabytes);
    if (group === null) {
      process.stdout.write("skipped: this process cannot make a control group with a limit of memory\n");
      return this.skip();
    }
    program = new LimitedProgram(["--memory", "--port", "0"], { group });
    client = await RawClient.open(await program.ready);
    expect(await client.connect(40_000)).to.equal(true);
    let bytesMin = 0;
    for (const dataBytes of sizes) {
      const paths = await fill(client, dataBytes, bytesMin);
      bytesMin ||= (paths.length * dataBytes) / 2;
      // Fragmented free memory is harder to reuse than one contiguous region.
      const deleted = paths.filter((_, i) => i % 10 !== 0);
      for (let i = 0; i < deleted.length; i += 500) {
        const bodies = deleted.slice(i, i + 500).map((path) => Buffer.concat([text(path), int(-1)]));
        expect(new Set(await askAll(client, deleteType, bodies))).to.deep.equal(new Set([0]));
      }
    }
    expect(program.isRunning).to.equal(true);
  });
});
