import { decodeUtf8, encodeUtf8 } from "../../auth/charsets.ts";

/** Sentinel for "no limit" or "no count". */
const none = -1n;

/**
 * The limits or usage of a quota. The text format is `count=N,bytes=N`, followed by `=;key=value` for any
 * other keys in sorted order (StatsTrack). A missing key reads as -1, which means no limit. Values are Java
 * longs and wrap on overflow.
 */
export class StatsTrack {
  readonly #values = new Map<string, bigint>();
  #wellFormed = true;

  /**
   * Parses the text stored by a client. ZooKeeper throws on parts that are not `key=number`, whereas this
   * method ignores them and sets `wellFormed` to false. Null data is also malformed. Empty text has no
   * values.
   */
  static parse(bytes: Uint8Array | null): StatsTrack {
    const stats = new StatsTrack();
    if (bytes === null) stats.#wellFormed = false;
    else if (bytes.length > 0) stats.#read(decodeUtf8(bytes));
    return stats;
  }

  /** Whether ZooKeeper would also be able to parse the text. */
  get wellFormed(): boolean {
    return this.#wellFormed;
  }

  get count(): bigint {
    return this.#values.get("count") ?? none;
  }

  set count(value: bigint) {
    this.#values.set("count", BigInt.asIntN(64, value));
  }

  get bytes(): bigint {
    return this.#values.get("bytes") ?? none;
  }

  set bytes(value: bigint) {
    this.#values.set("bytes", BigInt.asIntN(64, value));
  }

  get countHardLimit(): bigint {
    return this.#values.get("countHardLimit") ?? none;
  }

  get byteHardLimit(): bigint {
    return this.#values.get("byteHardLimit") ?? none;
  }

  toString(): string {
    const others = [...this.#values.keys()].filter((key) => key !== "count" && key !== "bytes").sort();
    const tail = others.map((key) => `;${key}=${this.#values.get(key)}`).join("");
    return `count=${this.count},bytes=${this.bytes}${tail === "" ? "" : `=${tail}`}`;
  }

  toBytes(): Uint8Array {
    return encodeUtf8(this.toString());
  }

  #read(text: string): void {
    const pairs = text.split(/[,;]+/);
    // Java's split drops trailing empty strings. A leading empty string has neither a key nor a value.
    while (pairs.at(-1) === "") pairs.pop();
    for (const pair of pairs) {
      const parts = pair.split("=");
      const [key, value] = parts;
      // Java also drops trailing empty strings here, so `count=` has no value at all. `count==5` has an empty
      // value, which means no limit.
      const hasValue = parts.slice(1).some((part) => part !== "");
      const number = value === "" ? none : parseLong(value);
      if (number !== null) this.#values.set(key, number);
      if (!hasValue || number === null) this.#wellFormed = false;
    }
  }
}

/** Parses ASCII digits like Long.parseLong. Returns null if the text is not a number or overflows a long. */
function parseLong(text: string | undefined): bigint | null {
  if (text === undefined || !/^[+-]?\d+$/.test(text)) return null;
  const value = BigInt(text.startsWith("+") ? text.slice(1) : text);
  return BigInt.asIntN(64, value) === value ? value : null;
}
