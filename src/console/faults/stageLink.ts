import { signal } from "@preact/signals";
import type { BreakOrder, StageState } from "../../core/stats/breakForm.ts";

const retryMs = 1000;

let socket: WebSocket | null = null;

/** What is broken. Null without a link to the stage. */
export const staged = signal<StageState | null>(null);

/** Keeps a link to the stage open. Returns a function that closes it. */
export function openStageLink(url: string): () => void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const open = (): void => {
    socket = new WebSocket(url);
    socket.onmessage = ({ data }) => (staged.value = JSON.parse(data));
    socket.onclose = () => {
      staged.value = null;
      timer = setTimeout(open, retryMs);
    };
  };
  open();
  return () => {
    if (socket !== null) socket.onclose = null;
    clearTimeout(timer);
    socket?.close();
    staged.value = null;
  };
}

/** Sends an order. `staged` shows what it does, or why it fails. */
export function order(given: BreakOrder): void {
  socket?.send(JSON.stringify(given));
}
