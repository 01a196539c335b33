import { expect } from "chai";
import { FreedMemory } from "../../../../src/server/limits/memoryUse.ts";

describe("FreedMemory", () => {
  it("counts memory freed by buffers until new buffers reuse it", () => {
    const memory = new FreedMemory();
    expect(memory.look(40, 10)).to.equal(0);
    expect(memory.look(240, 210)).to.equal(0);
    expect(memory.look(240, 60), "after a deletion").to.equal(150);
    expect(memory.look(240, 160), "after new data").to.equal(50);
    expect(memory.look(240, 210)).to.equal(0);
  });

  it("does not count memory that was returned to the OS", () => {
    const memory = new FreedMemory();
    memory.look(40, 10);
    memory.look(240, 210);
    expect(memory.look(90, 60)).to.equal(0);
  });

  it("discounts freed memory if the process still grows, until the buffers around the gaps are freed", () => {
    const memory = new FreedMemory();
    memory.look(40, 10);
    memory.look(240, 210);
    memory.look(240, 60);
    expect(memory.look(245, 60)).to.equal(155 - 40);
    expect(memory.look(245, 30)).to.equal(185 - 20);
    expect(memory.look(345, 30)).to.equal(0);
  });

  it("counts memory again after new data has reused and released it", () => {
    const memory = new FreedMemory();
    memory.look(40, 10);
    memory.look(240, 210);
    memory.look(240, 200);
    expect(memory.look(250, 200)).to.equal(0);
    expect(memory.look(250, 220)).to.equal(0);
    expect(memory.look(250, 110)).to.equal(110);
  });
});
