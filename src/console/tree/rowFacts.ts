import { effect, signal, type Signal } from "@preact/signals";
import type { Stat } from "../../../protocol/records/client.ts";
import type { ZooKeeper } from "../../client/browser/browserClient.ts";
import { keepReading } from "../followZnode.ts";
import { zk } from "../pageSession.ts";

/** What a row shows beside its name. */
export interface RowFacts {
  readonly stat: Stat;
  /** How often it has changed while it was on the screen. */
  readonly changes: number;
}

interface Followed {
  readonly facts: Signal<RowFacts | null>;
  end(): void;
}

/** The znodes on the screen, by path. */
const followed = new Map<string, Followed>();
/** Rows that pass by while somebody scrolls are not asked for. */
const restMs = 60;
let timer: ReturnType<typeof setTimeout> | undefined;
let shown: readonly string[] = [];

/** Changes whenever `followed` does. */
const settled = signal(0);

/** Returns the stat of a row, or null until the server has responded. The caller subscribes to it. */
export function factsOf(path: string): RowFacts | null {
  void settled.value;
  return followed.get(path)?.facts.value ?? null;
}

/** Takes the paths of the rows on the screen. Their facts are kept right from then on. */
export function showRows(paths: readonly string[]): void {
  if (paths.length === shown.length && paths.every((path, i) => path === shown[i])) return;
  const isFirst = followed.size === 0;
  shown = paths;
  clearTimeout(timer);
  if (isFirst) followShown();
  else timer = setTimeout(followShown, restMs);
}

function followShown(): void {
  const session = zk.value;
  if (session === null) return;
  const paths = new Set(shown);
  for (const [path, { end }] of followed)
    if (!paths.has(path)) {
      end();
      followed.delete(path);
    }
  for (const path of paths) if (!followed.has(path)) followed.set(path, follow(session, path));
  settled.value = settled.peek() + 1;
}

// The watches end with their session.
effect(() => {
  if (zk.value === null) return;
  for (const { end } of followed.values()) end();
  followed.clear();
  followShown();
});

function follow(session: ZooKeeper, path: string): Followed {
  const facts = signal<RowFacts | null>(null);
  let changes = 0;
  const read = async (): Promise<void> => {
    // A lost session is replaced, and a lost znode loses its row.
    const stat = await session.exists(path).catch(() => null);
    if (stat !== null) facts.value = { stat, changes };
  };
  const { end } = keepReading(session, path, read, ({ type }) => {
    if (type === "changed") changes += 1;
    return true;
  });
  return { facts, end };
}
