import { expect } from "chai";
import { deriveOldGenerationMb } from "../../../../../src/server/runtime/limits/v8HeapLimit.ts";

describe("deriveOldGenerationMb", () => {
  // The heapMb values are the heap limits reported by Node 20.20, 24.24 and 26.15.
  const cases: [title: string, heapMb: number, memoryMb: number, options: string, oldMb: number][] = [
    ["the default size on Node 20", 4144, 24_000, "", 4096],
    ["the default size on Node 24", 4288, 24_000, "", 4096],
    ["the default size on Node 26", 4192, 24_000, "", 4096],
    ["the default size in a 128 MB container", 259, 128, "", 256],
    ["the default size on Node 20 in a container", 312, 600, "", 300],
    ["the default size on Node 24 in a container", 1242, 2100, "", 1050],
    ["half of the system memory for an ambiguous heap limit on Node 20", 512, 1000, "", 500],
    ["half of the system memory for an ambiguous heap limit on Node 24", 448, 800, "", 400],
    ["the smaller of 2 GB and half of the system memory if either is plausible", 2240, 4384, "", 2048],
    [
      "--max-old-space-size even if it is smaller than the young generation",
      232,
      24_000,
      "--max-old-space-size=40",
      40,
    ],
    ["an explicit --max-old-space-size in a container", 43, 256, "--max-old-space-size=40", 40],
    [
      "the last value of a repeated --max-old-space-size",
      292,
      24_000,
      '--max-old-space-size=196 --max_old_space_size="100"',
      100,
    ],
    [
      "the size given by --max-old-space-size-percentage",
      674,
      24_102,
      "--max-old-space-size-percentage=2 --max-old-space-size=578",
      482,
    ],
    ["the default size if V8 rounds up --max-semi-space-size", 4120, 24_000, "--max-semi-space-size=5", 4096],
    [
      "the size implied by --max-heap-size and --max-semi-space-size",
      300,
      24_000,
      "--max-heap-size=300 --max-semi-space-size=20",
      204,
    ],
    [
      "--max-old-space-size if --max-heap-size is also set",
      484,
      24_000,
      "--max-heap-size=300 --max-old-space-size=100",
      100,
    ],
    ["a lower bound if only --max-heap-size is set", 640, 24_000, "--max-heap-size=640", 512],
    ["the default size if NODE_OPTIONS was set after startup", 4288, 24_000, "--max-old-space-size=64", 4096],
    [
      "the effective size if --max-old-space-size was removed from NODE_OPTIONS after startup",
      320,
      24_000,
      "",
      128,
    ],
    [
      "--max-old-space-size if the young generation has an unexpected size",
      150,
      24_000,
      "--max-old-space-size=100",
      100,
    ],
  ];
  for (const [title, heapMb, memoryMb, options, expectedMb] of cases)
    it(`returns ${title}`, () =>
      expect(deriveOldGenerationMb({ heapMb, memoryMb, options })).to.equal(expectedMb));

  it("subtracts a worker thread's young generation size from the heap limit", () => {
    expect(deriveOldGenerationMb({ heapMb: 74, memoryMb: 24_000, options: "", workerYoungMb: 20 })).to.equal(
      50,
    );
  });

  it("subtracts the Node version's default young generation size as a fallback", () => {
    expect(deriveOldGenerationMb({ heapMb: 228, memoryMb: 24_000, options: "", nodeMajor: 20 })).to.equal(
      180,
    );
  });
});
