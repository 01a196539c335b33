/** A server's response to the four-letter command `srvr`. A field is undefined if the response lacks it. */
export interface SrvrResponse {
  /** Every `name: value` line, such as `Node count`. */
  readonly fields: Readonly<Record<string, string>>;
  /** The whole version line, such as `3.9.5-293c895a…, built on 2026-02-11 20:18 UTC`. */
  readonly version: string | undefined;
  /** `leader`, `follower`, `observer`, `standalone` or `read-only`. */
  readonly mode: string | undefined;
  /** In hexadecimal, with the prefix `0x`. */
  readonly zxid: string | undefined;
  readonly isReadOnly: boolean;
  /** Whether the server says that it serves no requests, usually because it has no leader. */
  readonly isNotServing: boolean;
  /** Whether the server's whitelist lacks the command. */
  readonly isRejected: boolean;
}

/** Accepts any text, because the port may belong to another service. */
export function parseSrvrResponse(text: string): SrvrResponse {
  const entries = Array.from(
    text.matchAll(/^([\w /]+): (.*)$/gm),
    ([, name, value]) => [name, value] as const,
  );
  const valueByName = new Map(entries);
  const mode = valueByName.get("Mode");
  return {
    fields: Object.fromEntries(entries),
    version: valueByName.get("Zookeeper version"),
    mode,
    zxid: /^0x[0-9a-f]+$/.exec(valueByName.get("Zxid") ?? "")?.[0],
    isReadOnly: mode === "read-only" || /^READ-ONLY/m.test(text),
    isNotServing: text.includes("not currently serving"),
    isRejected: text.includes("not in the whitelist"),
  };
}
