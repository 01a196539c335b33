/** Whether bytes begin as gzip does. */
export function isGzip(bytes: Uint8Array): boolean {
  return bytes[0] === 0x1f && bytes[1] === 0x8b;
}

/** Returns bytes as gzip. */
export function packed(plain: Blob): Promise<Blob> {
  return new Response(plain.stream().pipeThrough(new CompressionStream("gzip"))).blob();
}

export async function bytesIn(blob: Blob): Promise<Uint8Array> {
  return new Uint8Array(await blob.arrayBuffer());
}

/** A browser unpacks each piece at once, and a piece may grow a thousand times. */
const pieceBytes = 4096;

/** Returns what gzip holds, or why not: it is `damaged`, or has more than `bytesMax` and is `too large`. */
export async function unpacked(
  bytes: Uint8Array,
  bytesMax: number,
): Promise<Uint8Array | "damaged" | "too large"> {
  let at = 0;
  const pieces = new ReadableStream<BufferSource>({
    pull: (into) => (at < bytes.length ? into.enqueue(bytes.slice(at, (at += pieceBytes))) : into.close()),
  });
  const reader = pieces.pipeThrough(new DecompressionStream("gzip")).getReader();
  const parts: BlobPart[] = [];
  let length = 0;
  let sinceMs = performance.now();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) {
      parts.push(next.value);
      length += next.value.length;
      if (length > bytesMax) return await reader.cancel().then(() => "too large");
      if (performance.now() - sinceMs < 30) continue;
      await new Promise((resolve) => setTimeout(resolve));
      sinceMs = performance.now();
    }
  } catch {
    return "damaged";
  }
  return bytesIn(new Blob(parts));
}

/** What the data of one znode may be when they are unpacked. */
export const unpackedBytesMax = 16e6;
