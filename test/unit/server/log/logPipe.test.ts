import { expect } from "chai";
import { LogPipe } from "../../../../src/server/log/logPipe.ts";

/** A fake reader that accepts a limited number of bytes. A test can raise the limit. */
class Reader {
  text = "";
  room = 0;
  isGone = false;
  #awaited = "";
  #found: () => void = () => undefined;

  readonly take = (bytes: Uint8Array): number => {
    if (this.isGone) throw Object.assign(new Error("closed"), { code: "EPIPE" });
    if (this.room === 0) throw Object.assign(new Error("full"), { code: "EAGAIN" });
    const count = Math.min(this.room, bytes.length);
    this.room -= count;
    this.text += Buffer.from(bytes.subarray(0, count)).toString("latin1");
    if (this.text.endsWith(this.#awaited)) this.#found();
    return count;
  };

  /** Removes the limit. Resolves once the `awaited` text has arrived. */
  goOn(awaited: string): Promise<void> {
    this.#awaited = awaited;
    this.room = Infinity;
    return new Promise((found) => (this.#found = found));
  }
}

describe("LogPipe", () => {
  let reader: Reader;
  beforeEach(() => (reader = new Reader()));

  const lines = (first: number, last: number): string =>
    Array.from({ length: last - first + 1 }, (_, i) => `line ${first + i}\n`).join("");

  it("writes a line immediately if the pipe has capacity", () => {
    const pipe = new LogPipe(reader.take);
    reader.room = 100;
    pipe.write("line 1\n");
    expect(reader.text).to.equal("line 1\n");
  });

  it("buffers lines while the reader is stalled and writes them all when it resumes", async () => {
    const pipe = new LogPipe(reader.take);
    reader.room = 10;
    for (let i = 1; i <= 2000; i++) pipe.write(`line ${i}\n`);
    expect(reader.text).to.equal("line 1\nlin");
    await reader.goOn("line 2000\n");
    expect(reader.text).to.equal(lines(1, 2000));
  });

  it("drops lines if the buffer is full and reports the count where they are missing", async () => {
    const pipe = new LogPipe(reader.take, 70);
    pipe.leftOut = (count) => pipe.write(`${count} left out\n`);
    for (let i = 1; i <= 15; i++) pipe.write(`line ${i}\n`);
    await reader.goOn("left out\n");
    pipe.write("line 16\n");
    expect(reader.text).to.equal(`${lines(1, 9)}6 left out\nline 16\n`);
  });

  it("keeps working when the reader has closed the pipe", () => {
    const pipe = new LogPipe(reader.take);
    reader.isGone = true;
    pipe.write("line 1\n");
    reader.isGone = false;
    reader.room = 100;
    pipe.write("line 2\n");
    expect(reader.text).to.equal("line 2\n");
  });

  it("flushes pending lines when the process exits", () => {
    let refusals = 3;
    const pipe = new LogPipe((bytes) => {
      if (refusals-- > 0) throw Object.assign(new Error("full"), { code: "EAGAIN" });
      reader.room = Infinity;
      return reader.take(bytes);
    });
    pipe.write("line 1\n");
    pipe.write("line 2\n");
    pipe.finish();
    pipe.write("line 3\n");
    expect(reader.text).to.equal(lines(1, 3));
  });
});
