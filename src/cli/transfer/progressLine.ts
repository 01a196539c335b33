import { clearInterval, setInterval } from "../../node/realTime.ts";

const lookMs = 1000;
/** Print only every nth update when lines cannot be overwritten, as in a cron job's log. */
const quietLooks = 10;

/** The current progress message. It is global because a process has only one stderr. */
let said = "";

/**
 * Sets the progress message for the task that `withProgress` is running. The text must be a single line.
 * Cheap enough to call frequently.
 */
export function sayProgress(text: string): void {
  said = text;
}

/**
 * Runs a task and reports its progress on stderr once it has taken more than a second. On a terminal, each
 * update overwrites the previous line. Prints nothing if `isQuiet` is set.
 */
export async function withProgress<T>(text: string, run: () => Promise<T>, isQuiet = false): Promise<T> {
  const { stderr } = process;
  let shown = "";
  let looks = 0;
  const timer = setInterval(() => {
    if (isQuiet || said === shown) return;
    if (stderr.isTTY) stderr.write(`\r\x1b[K${said.slice(0, stderr.columns - 1)}`);
    else if (looks++ % quietLooks === 0) stderr.write(`${said}\n`);
    shown = said;
  }, lookMs);
  timer.unref();
  said = text;
  try {
    return await run();
  } finally {
    clearInterval(timer);
    if (stderr.isTTY && shown !== "") stderr.write("\r\x1b[K");
  }
}

export function countText(count: number): string {
  return count.toLocaleString("en");
}
