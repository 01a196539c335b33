import { signal, type ReadonlySignal } from "@preact/signals";
import type { Survey } from "../../core/stats/surveyForm.ts";
import { errorText } from "../../core/thrown.ts";
import { readJson } from "../pagePlace.ts";

const everyMs = 1500;

const surveyNow = signal<Survey | null>(null);
const faultNow = signal<string | null>(null);

/** How the servers were at the last look. Null before the first one. */
export const survey: ReadonlySignal<Survey | null> = surveyNow;
/** Why `zabra console` itself tells nothing newer. Null while it does. */
export const surveyFault: ReadonlySignal<string | null> = faultNow;

/** Looks at the servers for as long as the page is open. */
export async function keepSurvey(): Promise<void> {
  for (;;) {
    try {
      surveyNow.value = await readJson<Survey>("servers.json");
      faultNow.value = null;
    } catch (error) {
      faultNow.value = errorText(error);
    }
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
