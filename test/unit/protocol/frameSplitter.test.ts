import { expect } from "chai";
import fc from "fast-check";
import { FrameSplitter, type FrameListener } from "../../../protocol/frameSplitter.ts";
import { toHex } from "./roundTrip.ts";

const maxFrameBytes = 64;

/** Records the frames and invalid lengths that it receives. */
class RecordingListener implements FrameListener {
  readonly frames: string[] = [];
  readonly badLengths: number[] = [];
  /** Returns true if the splitter should pause after the frame at `frameIndex`. */
  shouldPauseAfter: (frameIndex: number) => boolean = () => false;

  onFrame(bytes: Uint8Array, start: number, end: number): boolean {
    this.frames.push(toHex(bytes.subarray(start, end)));
    return !this.shouldPauseAfter(this.frames.length - 1);
  }

  onBadLength(length: number): void {
    this.badLengths.push(length);
  }
}

/** A listener that takes over the stream when it receives one of the given four-letter commands. */
class CommandListener extends RecordingListener {
  readonly commands: ReadonlySet<number>;
  command = 0;

  constructor(...commands: string[]) {
    super();
    this.commands = new Set(commands.map((command) => Buffer.from(command).readInt32BE()));
  }

  onLength(length: number): boolean {
    if (!this.commands.has(length)) return false;
    this.command = length;
    return true;
  }
}

function addLengthPrefix(body: Uint8Array, length = body.length): Uint8Array {
  const framed = new Uint8Array(4 + body.length);
  new DataView(framed.buffer).setInt32(0, length);
  framed.set(body, 4);
  return framed;
}

function concat(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}

/** Splits `bytes` into chunks of the given sizes. Each size is taken modulo the remaining length. */
function splitIntoChunks(bytes: Uint8Array, chunkSizes: readonly number[]): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let offset = 0;
  for (const chunkSize of chunkSizes) {
    const nextOffset = offset + (chunkSize % (bytes.length - offset + 1));
    chunks.push(bytes.slice(offset, nextOffset));
    offset = nextOffset;
  }
  return [...chunks, bytes.slice(offset)];
}

const body = fc.uint8Array({ maxLength: maxFrameBytes });
const bodies = fc.array(body, { maxLength: 12 });
const chunkSizes = fc.array(fc.nat(90), { maxLength: 40 });

describe("FrameSplitter", () => {
  it("delivers unshifted frames before a partly received frame", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    const last = addLengthPrefix(Uint8Array.of(4, 5));
    splitter.push(last.subarray(0, 5));
    splitter.unshift([Uint8Array.of(1), Uint8Array.of(2, 3)]);
    splitter.push(last.subarray(5));
    expect(listener.frames).to.deep.equal([]);
    splitter.resume();
    expect(listener.frames).to.deep.equal(["01", "0203", "0405"]);
  });

  it("emits the same frames no matter where the stream is split", () => {
    fc.assert(
      fc.property(bodies, chunkSizes, fc.uint8Array({ maxLength: 3 }), (frames, sizes, trailingBytes) => {
        const listener = new RecordingListener();
        const splitter = new FrameSplitter(maxFrameBytes, listener);
        const stream = concat([...frames.map((frame) => addLengthPrefix(frame)), trailingBytes]);
        for (const chunk of splitIntoChunks(stream, sizes)) splitter.push(chunk);
        expect(listener.frames).to.deep.equal(frames.map(toHex));
        expect(listener.badLengths).to.deep.equal([]);
        expect(splitter.heldBytes).to.equal(trailingBytes.length);
      }),
      { numRuns: 500 },
    );
  });

  it("never overwrites the bytes of a frame that it has already emitted", () => {
    fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 20 }),
        fc.array(fc.nat(900), { maxLength: 12 }),
        fc.nat(5),
        (bodies, chunkSizes, pauseInterval) => {
          const emittedFrames: Uint8Array[] = [];
          const splitter = new FrameSplitter(100, {
            onFrame: (bytes, start, end) => {
              emittedFrames.push(bytes.subarray(start, end));
              return pauseInterval === 0 || emittedFrames.length % pauseInterval !== 0;
            },
            onBadLength: (length) => expect.fail(`unexpected invalid length ${length}`),
          });
          const stream = concat(bodies.map((body) => addLengthPrefix(body)));
          for (const chunk of splitIntoChunks(stream, chunkSizes)) {
            splitter.push(chunk);
            if (emittedFrames.length % 2 === 0) splitter.resume();
          }
          for (let i = 0; i <= bodies.length; i++) splitter.resume();
          expect(emittedFrames.map(toHex)).to.deep.equal(bodies.map(toHex));
        },
      ),
    );
  });

  it("accepts a stream byte by byte", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    const frames = [[], [1], [1, 2, 3], Array.from({ length: 64 }, () => 7)].map(
      (frame) => new Uint8Array(frame),
    );
    for (const byte of concat(frames.map((frame) => addLengthPrefix(frame))))
      splitter.push(new Uint8Array([byte]));
    expect(listener.frames).to.deep.equal(frames.map(toHex));
  });

  it("buffers input while paused and emits the frames in order after resume()", () => {
    fc.assert(
      fc.property(
        bodies,
        chunkSizes,
        fc.array(fc.boolean(), { minLength: 12, maxLength: 12 }),
        (frames, sizes, pauseFlags) => {
          const listener = new RecordingListener();
          listener.shouldPauseAfter = (frame) => pauseFlags[frame];
          const splitter = new FrameSplitter(maxFrameBytes, listener);
          const stream = concat(frames.map((frame) => addLengthPrefix(frame)));
          let pushedBytes = 0;
          for (const chunk of splitIntoChunks(stream, sizes)) {
            splitter.push(chunk);
            pushedBytes += chunk.length;
            const emittedBytes = listener.frames.reduce((sum, frame) => sum + 4 + frame.length / 2, 0);
            expect(splitter.heldBytes).to.equal(pushedBytes - emittedBytes);
          }
          const firstPauseIndex = pauseFlags.indexOf(true);
          const framesBeforePause =
            firstPauseIndex < 0 ? frames.length : Math.min(firstPauseIndex + 1, frames.length);
          expect(listener.frames).to.deep.equal(frames.slice(0, framesBeforePause).map(toHex));
          for (let i = 0; i < frames.length; i++) splitter.resume();
          expect(listener.frames).to.deep.equal(frames.map(toHex));
          expect(splitter.heldBytes).to.equal(0);
        },
      ),
      { numRuns: 300 },
    );
  });

  it("ignores resume() if it is not paused", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    splitter.push(addLengthPrefix(new Uint8Array(9)).subarray(0, 8));
    splitter.resume();
    expect(listener.frames).to.deep.equal([]);
    expect(splitter.heldBytes).to.equal(8);
  });

  it("stops emitting frames after a negative or oversized length prefix", () => {
    const invalidLengthArbitrary = fc.constantFrom(
      -1,
      -(2 ** 31),
      maxFrameBytes + 1,
      2 ** 31 - 1,
      0x72756f6b,
    );
    fc.assert(
      fc.property(
        bodies,
        invalidLengthArbitrary,
        fc.uint8Array({ maxLength: 90 }),
        chunkSizes,
        (frames, length, trailingBytes, sizes) => {
          const listener = new RecordingListener();
          const splitter = new FrameSplitter(maxFrameBytes, listener);
          const stream = concat([
            ...frames.map((frame) => addLengthPrefix(frame)),
            addLengthPrefix(trailingBytes, length),
          ]);
          for (const chunk of splitIntoChunks(stream, sizes)) splitter.push(chunk);
          splitter.push(addLengthPrefix(new Uint8Array(3)));
          splitter.resume();
          expect(listener.frames).to.deep.equal(frames.map(toHex));
          expect(listener.badLengths).to.deep.equal([length]);
          expect(splitter.heldBytes).to.equal(0);
        },
      ),
      { numRuns: 300 },
    );
  });

  it("accepts a frame of exactly the maximum length", () => {
    const listener = new RecordingListener();
    new FrameSplitter(3, listener).push(
      concat([addLengthPrefix(new Uint8Array(3)), addLengthPrefix(new Uint8Array(4))]),
    );
    expect(listener.frames).to.deep.equal(["000000"]);
    expect(listener.badLengths).to.deep.equal([4]);
  });

  it("emits nothing after end(), even if end() is called from the frame callback", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    listener.shouldPauseAfter = () => {
      splitter.end();
      return false;
    };
    splitter.push(concat([addLengthPrefix(new Uint8Array(1)), addLengthPrefix(new Uint8Array(2))]));
    splitter.resume();
    splitter.push(addLengthPrefix(new Uint8Array(3)));
    expect(listener.frames).to.deep.equal(["00"]);
    expect(splitter.heldBytes).to.equal(0);
  });

  it("keeps no reference to a chunk after push() returns", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    const stream = addLengthPrefix(new Uint8Array([1, 2, 3, 4]));
    const chunk = stream.slice(0, 6);
    splitter.push(chunk);
    chunk.fill(0xff);
    splitter.push(stream.subarray(6));
    expect(listener.frames).to.deep.equal(["01020304"]);
  });
});

describe("FrameSplitter with four-letter commands", () => {
  it("hands the rest of the stream to the listener after a four-letter command", () => {
    fc.assert(
      fc.property(bodies, fc.uint8Array({ maxLength: 20 }), chunkSizes, (frames, trailingBytes, sizes) => {
        const listener = new CommandListener("ruok", "mntr");
        const splitter = new FrameSplitter(maxFrameBytes, listener);
        const stream = concat([
          ...frames.map((frame) => addLengthPrefix(frame)),
          Buffer.from("mntr"),
          trailingBytes,
        ]);
        const handedOffChunks: Uint8Array[] = [];
        for (const chunk of splitIntoChunks(stream, sizes)) {
          if (listener.command !== 0) handedOffChunks.push(chunk);
          else splitter.push(chunk);
          if (listener.command !== 0) handedOffChunks.push(splitter.takeHeld());
        }
        expect(listener.frames).to.deep.equal(frames.map(toHex));
        expect(listener.badLengths).to.deep.equal([]);
        expect(toHex(concat(handedOffChunks))).to.equal(toHex(trailingBytes));
        splitter.push(addLengthPrefix(new Uint8Array(1)));
        expect(listener.frames).to.have.length(frames.length);
      }),
      { numRuns: 300 },
    );
  });

  it("treats an unknown command as an invalid length", () => {
    const listener = new CommandListener("ruok");
    new FrameSplitter(maxFrameBytes, listener).push(Buffer.from("RUOK"));
    new FrameSplitter(maxFrameBytes, listener).push(Buffer.from("ruoj"));
    expect(listener.badLengths).to.deep.equal(
      ["RUOK", "ruoj"].map((command) => Buffer.from(command).readInt32BE()),
    );
    expect(listener.command).to.equal(0);
  });

  it("does not recognize a command until all four letters have arrived", () => {
    const listener = new CommandListener("ruok");
    const splitter = new FrameSplitter(maxFrameBytes, listener);
    splitter.push(Buffer.from("ru"));
    splitter.push(Buffer.from("o"));
    expect([listener.command, splitter.heldBytes]).to.deep.equal([0, 3]);
    splitter.push(Buffer.from("k\n"));
    expect(listener.command).to.not.equal(0);
    expect(toHex(splitter.takeHeld())).to.equal("0a");
  });
});

/** Returns the number of bytes allocated for Uint8Arrays while `run` executes. */
function measureAllocation(run: () => void): number {
  const OriginalUint8Array = globalThis.Uint8Array;
  let allocatedBytes = 0;
  class CountingUint8Array extends OriginalUint8Array {
    constructor(...args: unknown[]) {
      super(...(args as [number]));
      if (args.length === 1) allocatedBytes += this.length;
    }
  }
  globalThis.Uint8Array = CountingUint8Array as unknown as typeof Uint8Array;
  try {
    run();
  } finally {
    globalThis.Uint8Array = OriginalUint8Array;
  }
  return allocatedBytes;
}

describe("FrameSplitter memory usage", () => {
  it("grows with the bytes received, not with the declared length", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(1_048_575, listener);
    const firstChunk = addLengthPrefix(new Uint8Array(100), 1_048_575);
    expect(measureAllocation(() => splitter.push(firstChunk))).to.be.within(
      firstChunk.length,
      4 * firstChunk.length,
    );
    const secondChunk = new Uint8Array(900);
    expect(measureAllocation(() => splitter.push(secondChunk))).to.be.within(1, 4000);
    expect(splitter.heldBytes).to.equal(1004);
  });

  it("is linear in the frame size, no matter how small the chunks are", () => {
    const listener = new RecordingListener();
    const splitter = new FrameSplitter(1_048_575, listener);
    const stream = addLengthPrefix(new Uint8Array(1_000_000));
    const chunks = Array.from({ length: Math.ceil(stream.length / 1000) }, (_, i) =>
      stream.subarray(i * 1000, (i + 1) * 1000),
    );
    const allocatedBytes = measureAllocation(() => chunks.forEach((chunk) => splitter.push(chunk)));
    expect(allocatedBytes).to.be.below(4_000_000);
    expect(listener.frames).to.have.length(1);
    expect(splitter.heldBytes).to.equal(0);
  });

  it("stays linear in the input size if the listener pauses after every frame", () => {
    const listener = new RecordingListener();
    listener.shouldPauseAfter = () => true;
    const splitter = new FrameSplitter(1_048_575, listener);
    const stream = concat(Array.from({ length: 5000 }, () => addLengthPrefix(new Uint8Array(8))));
    const allocatedBytes = measureAllocation(() => {
      splitter.push(stream);
      for (let i = 1; i < 5000; i++) splitter.resume();
    });
    expect(listener.frames).to.have.length(5000);
    expect(allocatedBytes).to.be.below(4 * stream.length);
  });
});
