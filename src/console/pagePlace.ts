import { signal } from "@preact/signals";
import type { PagePlace } from "../core/stats/placeForm.ts";

const retryMs = 1000;

/** Where the page runs. It is known before the page is drawn first. */
export const place = signal<PagePlace>({ isReadOnly: false });

/** Reads `place.json` beside the page. Resolves when it has come, and asks again until then. */
export async function readPlace(): Promise<void> {
  for (;;) {
    const found = await readJson<PagePlace>("place.json").catch(() => null);
    if (found !== null) return void (place.value = found);
    await new Promise((resolve) => setTimeout(resolve, retryMs));
  }
}

/** Reads JSON beside the page. Rejects with the server's sentence if it refuses. */
export async function readJson<Form>(name: string): Promise<Form> {
  const response = await fetch(name).catch(() => null);
  if (response === null) throw new Error("it has exited or is unreachable");
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}
