import { signal } from "@preact/signals";
import type { Survey } from "../../core/stats/surveyForm.ts";
import { errorText } from "../../core/thrown.ts";
import { readJson } from "../pagePlace.ts";

const everyMs = 1500;

/** How the servers were at the last look. Null before the first one. */
export const survey = signal<Survey | null>(null);
/** Why `zabra console` itself tells nothing newer. Null while it does. */
export const surveyFault = signal<string | null>(null);

/** Looks at the servers for as long as the page is open. */
export async function keepSurvey(): Promise<void> {
  for (;;) {
    try {
      survey.value = await readJson<Survey>("servers.json");
      surveyFault.value = null;
    } catch (error) {
      surveyFault.value = errorText(error);
    }
    await new Promise((resolve) => setTimeout(resolve, everyMs));
  }
}
