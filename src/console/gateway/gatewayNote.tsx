import type { JSX } from "preact";
import type { GatewayPlace } from "../../core/stats/placeForm.ts";
import { place } from "../pagePlace.ts";
import { hrefOf, route } from "../pageRoute.ts";
import { connection } from "../pageSession.ts";
import { StatusBar } from "../parts.tsx";
import { clockTime } from "../timeWords.ts";
import { survey, surveyFault } from "./pageSurvey.ts";
import { surveySentence } from "./surveySentence.ts";

/** The status bar of `zabra console`. */
export function GatewayNote(): JSX.Element {
  const [tone, title, text] = currentStatus();
  return (
    <StatusBar tone={tone} title={title}>
      {text}
    </StatusBar>
  );
}

function currentStatus(): [tone: "good" | "neutral" | "warning" | "bad", title: string, text: string] {
  const now = survey.value;
  const { state } = connection.value;
  if (surveyFault.value !== null) {
    const stale = now === null ? "" : ` Showing data from ${clockTime(now.at)}.`;
    return ["bad", "No connection.", `zabra console is not responding: ${surveyFault.value}.${stale}`];
  }
  if (now === null) return ["neutral", "Connecting…", "Waiting for the servers."];
  const text = surveySentence(now);
  if (state === "read-only") return ["warning", "Read-only.", `The server's data may be stale. ${text}`];
  if (now.leaderlessAt !== undefined) return ["bad", "Unavailable.", text];
  if (state !== "connected" && now.refusal !== undefined)
    return ["warning", "No session.", `Retrying: ${now.refusal}. ${text}`];
  if (now.servers.some(({ role }) => role === "gone" || role === "looking"))
    return ["warning", "Degraded.", text];
  return state === "connected" ? ["good", "Connected.", text] : ["neutral", "Connecting…", text];
}

/** Leads to the same view of each other ensemble. Each has a page of its own, so no login goes along. */
export function EnsembleChoice({ gateway }: { gateway: GatewayPlace }): JSX.Element | null {
  if (gateway.ensembles.length < 2) return null;
  const { view } = route.value;
  const own = Number(location.pathname.split("/").at(-2));
  return (
    <div class="gateway-choice">
      <nav class="frame-navigation" aria-label="Ensembles">
        {gateway.ensembles.map((name, i) => (
          <a key={i} href={`../${i + 1}/${hrefOf(view)}`} aria-current={i + 1 === own ? "true" : undefined}>
            {name}
          </a>
        ))}
      </nav>
      {!place.value.isReadOnly && (
        <aside aria-label="Write target">
          Writes go to <b>{gateway.name}</b>
        </aside>
      )}
    </div>
  );
}
