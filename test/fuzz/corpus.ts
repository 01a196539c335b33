import { goldenNames, wireLines } from "../unit/protocol/goldenLines.ts";

/**
 * The seed corpus for mutation: complete frames that clients sent to ZooKeeper, without their length
 * prefixes.
 */
export interface Corpus {
  /** The first frame of each connection. */
  readonly connects: readonly Uint8Array[];
  /** All subsequent frames. */
  readonly requests: readonly Uint8Array[];
}

/**
 * Longer frames are skipped. Mutating a 1 MB frame finds nothing new and takes as long as mutating thousands
 * of small ones.
 */
const frameBytesMax = 8192;

/** Returns every distinct client frame in test/golden/wire. */
export function goldenCorpus(): Corpus {
  const connects = new Map<string, Uint8Array>();
  const requests = new Map<string, Uint8Array>();
  for (const name of goldenNames("wire")) {
    const streamByConn = new Map<number, string>();
    for (const { conn, dir, hex } of wireLines(name)) {
      if (dir === "c2s") streamByConn.set(conn, (streamByConn.get(conn) ?? "") + (hex ?? ""));
    }
    for (const hex of streamByConn.values()) {
      const frames = framesOf(Buffer.from(hex, "hex"));
      frames.forEach((frame, index) => {
        (index === 0 ? connects : requests).set(Buffer.from(frame).toString("hex"), frame);
      });
    }
  }
  return { connects: [...connects.values()], requests: [...requests.values()] };
}

/** Splits a stream into frames, stopping at the first invalid length. */
function framesOf(stream: Buffer): Uint8Array[] {
  const frames: Uint8Array[] = [];
  let at = 0;
  while (stream.length - at >= 4) {
    const length = stream.readInt32BE(at);
    if (length < 0 || length > stream.length - at - 4) break;
    if (length <= frameBytesMax) frames.push(new Uint8Array(stream.subarray(at + 4, at + 4 + length)));
    at += 4 + length;
  }
  return frames;
}
