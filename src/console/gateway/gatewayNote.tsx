import type { JSX } from "preact";
import type { GatewayPlace } from "../../core/stats/placeForm.ts";
import { place } from "../pagePlace.ts";
import { hrefOf, route } from "../pageRoute.ts";
import { connection } from "../pageSession.ts";
import { clockTime } from "../timeWords.ts";
import { survey, surveyFault } from "./pageSurvey.ts";
import { surveySentence } from "./surveySentence.ts";

/** Says what is wrong with the servers, or with the way to them. Nothing while all is well. */
export function GatewayNote(): JSX.Element {
  const now = survey.value;
  const fault = surveyFault.value;
  const { state } = connection.value;
  const isLed = now?.leaderlessAt === undefined;
  const isWell =
    now === null || (isLed && now.servers.every(({ role }) => role !== "gone" && role !== "looking"));
  return (
    <div class="frame-note" role="status">
      {fault !== null && (
        <p class="note bad">
          No word from zabra console: {fault}.
          {now !== null && ` What the page shows is from ${clockTime(now.at)}.`}
        </p>
      )}
      {fault === null && !isWell && <p class={isLed ? "note warning" : "note bad"}>{surveySentence(now)}</p>}
      {fault === null && isLed && (state === "lost" || state === "connecting") && (
        <p class="note warning">
          {now?.refusal === undefined
            ? "Connecting to a server…"
            : `No session: ${now.refusal}. Trying again.`}
        </p>
      )}
      {state === "read-only" && (
        <p class="note warning">The server is cut off from the others. Its znodes may be old.</p>
      )}
    </div>
  );
}

/** Leads to the same view of each other ensemble. Each has a page of its own, so no login goes along. */
export function EnsembleChoice({ gateway }: { readonly gateway: GatewayPlace }): JSX.Element | null {
  if (gateway.ensembles.length < 2) return null;
  const { view } = route.value;
  const own = Number(location.pathname.split("/").at(-2));
  return (
    <>
      <nav class="frame-navigation gateway-choice" aria-label="Ensembles">
        {gateway.ensembles.map((name, i) => (
          <a key={i} href={`../${i + 1}/${hrefOf(view)}`} aria-current={i + 1 === own ? "true" : undefined}>
            {name}
          </a>
        ))}
      </nav>
      {!place.value.isReadOnly && (
        <aside class="note gateway-target" aria-label="Target of changes">
          Changes go to <b>{gateway.name}</b>
        </aside>
      )}
    </>
  );
}
