import { clearInterval, setInterval } from "../../node/realTime.ts";

const updateIntervalMs = 1000;
/** Print only every nth update when lines cannot be overwritten, as in a cron job's log. */
const nonTtyUpdateStride = 10;

/** The current progress message. It is global because a process has only one stderr. */
let currentMessage = "";

/**
 * Sets the progress message for the task that `withProgress` is running. The text must be a single line.
 * Cheap enough to call frequently.
 */
export function setProgress(text: string): void {
  currentMessage = text;
}

/**
 * Runs a task and reports its progress on stderr once it has taken more than a second. On a terminal, each
 * update overwrites the previous line. Prints nothing if `isQuiet` is set.
 */
export async function withProgress<T>(text: string, run: () => Promise<T>, isQuiet = false): Promise<T> {
  const { stderr } = process;
  let displayedMessage = "";
  let updateCount = 0;
  const timer = setInterval(() => {
    if (isQuiet || currentMessage === displayedMessage) return;
    if (stderr.isTTY) stderr.write(`\r\x1b[K${currentMessage.slice(0, stderr.columns - 1)}`);
    else if (updateCount++ % nonTtyUpdateStride === 0) stderr.write(`${currentMessage}\n`);
    displayedMessage = currentMessage;
  }, updateIntervalMs);
  timer.unref();
  currentMessage = text;
  try {
    return await run();
  } finally {
    clearInterval(timer);
    if (stderr.isTTY && displayedMessage !== "") stderr.write("\r\x1b[K");
  }
}

export function formatCount(count: number): string {
  return count.toLocaleString("en");
}
