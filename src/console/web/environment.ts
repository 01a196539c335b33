import { signal } from "@preact/signals";
import type { ConsoleEnvironment } from "../messages/environment.ts";

const retryDelayMs = 1000;

/** Describes the environment that the console runs in. Loaded before the first render. */
export const environment = signal<ConsoleEnvironment>({ isReadOnly: false });

/** Loads `place.json` from the console's base URL, retrying until the request succeeds. */
export async function loadEnvironment(): Promise<void> {
  for (;;) {
    const result = await fetchJson<ConsoleEnvironment>("place.json").catch(() => null);
    if (result !== null) return void (environment.value = result);
    await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
  }
}

/** Loads `place.json` again, because the server may have restarted with different settings. */
export async function refreshEnvironment(): Promise<void> {
  const result = await fetchJson<ConsoleEnvironment>("place.json").catch(() => null);
  if (result !== null && JSON.stringify(result) !== JSON.stringify(environment.peek()))
    environment.value = result;
}

/**
 * Fetches JSON from a URL relative to the console. Rejects with the server's error message if the request
 * fails.
 */
export async function fetchJson<T>(relativeUrl: string): Promise<T> {
  const response = await fetch(relativeUrl).catch(() => null);
  if (response === null) throw new Error("the process has exited or is unreachable");
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}
