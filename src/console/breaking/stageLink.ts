import { signal, type ReadonlySignal } from "@preact/signals";
import type { BreakOrder, StageState } from "../../core/stats/breakForm.ts";

const retryMs = 1000;

const stateNow = signal<StageState | null>(null);
let socket: WebSocket | null = null;

/** What is broken. Null without a link to the stage. */
export const staged: ReadonlySignal<StageState | null> = stateNow;

/** Keeps a link to the stage open. Returns a function that closes it. */
export function openStageLink(url: string): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const closing = new AbortController();
  const open = (): void => {
    const opened = (socket = new WebSocket(url));
    const take = ({ data }: MessageEvent<string>): void => void (stateNow.value = JSON.parse(data));
    const lose = (): void => {
      stateNow.value = null;
      timer = setTimeout(open, retryMs);
    };
    opened.addEventListener("message", take, { signal: closing.signal });
    opened.addEventListener("close", lose, { signal: closing.signal });
  };
  open();
  return () => {
    closing.abort();
    clearTimeout(timer);
    socket?.close();
    stateNow.value = null;
  };
}

/** Sends an order. `staged` shows what it does, or why it fails. */
export function order(given: BreakOrder): void {
  socket?.send(JSON.stringify(given));
}
