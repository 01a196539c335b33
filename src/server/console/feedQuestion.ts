import { parseHex } from "../../../protocol/longs.ts";
import type { Ask, PageMessage } from "../../core/stats/feedForm.ts";

/** Maximum length of a string in a message. Znode paths can be long. */
const textUnitsMax = 100_000;

/** Parses a message from a page. Returns null if the message is malformed. */
export function readMessage(text: string): PageMessage | null {
  let found: unknown;
  try {
    found = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof found !== "object" || found === null) return null;
  const of = (name: string): unknown => Reflect.get(found, name);
  const textOf = (name: string): string | null => {
    const value = of(name);
    return typeof value === "string" && value.length <= textUnitsMax ? value : null;
  };
  const [session, password, login] = ["session", "password", "login"].map(textOf);
  const more = login === null ? {} : { login };
  if (session !== null && password !== null) return { session, password, ...more };
  if (of("visit") === true) return { visit: true, ...more };
  if (login !== null) return { login };
  const ask = of("ask");
  return typeof ask === "number" ? readQuestion(ask, of, textOf) : null;
}

function readQuestion(
  ask: number,
  of: (name: string) => unknown,
  textOf: (name: string) => string | null,
): Ask | null {
  const what = of("what");
  const whole = (name: string): number | null => {
    const value = of(name);
    return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : null;
  };
  if (what === "configuration" || what === "figures") return { ask, what };
  if (what === "transactions") {
    const [count, at] = [whole("count"), whole("at")];
    const [place, ...others] = ["until", "after", "at"].filter((name) => of(name) !== undefined);
    if (count === null || others.length > 0) return null;
    if (place === undefined) return { ask, what, count };
    if (place === "at") return at === null ? null : { ask, what, count, at };
    const zxid = textOf(place);
    return zxid === null || parseHex(zxid) === null ? null : { ask, what, count, [place]: zxid };
  }
  if (what === "sessions") {
    const [from, count, filter] = [whole("from"), whole("count"), textOf("filter")];
    if (from === null || count === null || filter === null) return null;
    return { ask, what, from, count, filter, isHere: of("isHere") === true };
  }
  const [id, path] = [textOf("id"), textOf("path")];
  if (what === "session" && id !== null) return { ask, what, id };
  if (what === "watchers" && path !== null) return { ask, what, path };
  return null;
}
