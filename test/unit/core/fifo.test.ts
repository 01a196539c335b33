import { expect } from "chai";
import fc from "fast-check";
import { Fifo } from "../../../src/core/fifo.ts";
import { memoryInUse } from "../../support/memory.ts";

const step = fc.oneof(
  { weight: 5, arbitrary: fc.constant("push" as const) },
  { weight: 3, arbitrary: fc.constant("shift" as const) },
  { weight: 1, arbitrary: fc.constant("pop" as const) },
);

describe("Fifo", () => {
  it("behaves like an array under push, shift and pop", () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
        const fifo = new Fifo<{ n: number }>();
        const plain: { n: number }[] = [];
        for (const [n, what] of steps.entries()) {
          if (what === "push") {
            fifo.push({ n });
            plain.push({ n });
          } else {
            expect(fifo[what]()).to.deep.equal(plain[what]() ?? null);
          }
          expect([...fifo]).to.deep.equal(plain);
          expect([fifo.length, fifo.first(), fifo.last(), fifo.at(1)]).to.deep.equal([
            plain.length,
            plain[0] ?? null,
            plain.at(-1) ?? null,
            plain[1] ?? null,
          ]);
        }
      }),
    );
  });

  it("releases removed items even if it never becomes empty", async () => {
    const fifo = new Fifo<object>();
    fifo.push({});
    const taken = Array.from({ length: 500 }, () => {
      fifo.push({});
      return new WeakRef(fifo.shift() ?? {});
    });
    // Creating or dereferencing a WeakRef keeps its target alive until the current event-loop iteration ends.
    await new Promise((resolve) => setImmediate(resolve));
    // Called for its side effect of forcing a garbage collection.
    memoryInUse();
    expect(taken.filter((each) => each.deref() !== undefined)).to.have.length(0);
  });
});
