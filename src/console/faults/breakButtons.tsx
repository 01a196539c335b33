import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { slowDiskMs, type BreakOrder, type StagedMember } from "../../core/stats/breakForm.ts";
import { openStageLink, order, staged } from "./stageLink.ts";

/** The fault injection panel. While a fault is active, its button clears it. */
export function BreakButtons({ url }: { url: string }): JSX.Element {
  useEffect(() => openStageLink(url), [url]);
  const { members = [], error } = staged.value ?? {};
  return (
    <section class="panel breaking" aria-label="Fault injection">
      <header>
        <h2>Fault injection</h2>
      </header>
      {members.map(({ id, state, isSlow }) => (
        <div key={id}>
          <h3>Member {id}</h3>
          <FaultButton given={{ do: state === "stopped" ? "start" : "stop", id }} />
          <FaultButton
            given={{ do: state === "paused" ? "resume" : "pause", id }}
            isIdle={state === "stopped"}
          />
          <FaultButton given={{ do: isSlow ? "quicken" : "slow", id }} />
        </div>
      ))}
      {members.length > 1 && (
        <div>
          <h3>Network links</h3>
          {members.flatMap(({ id, cutFrom }) =>
            members.slice(id).map(({ id: other }) => {
              const act = cutFrom.includes(other) ? "mend" : "cut";
              return <FaultButton key={`${id} ${other}`} given={{ do: act, id, other }} />;
            }),
          )}
        </div>
      )}
      <p role="status" class={error === undefined ? "unseen" : "note bad"}>
        {error ?? members.map(describeFaults).join(" ")}
      </p>
      {staged.value === null && <footer>Connecting to the fault controller…</footer>}
    </section>
  );
}

function describeFaults({ id, state, isSlow, cutFrom }: StagedMember): string {
  const cut = cutFrom.length > 0 ? `, disconnected from ${cutFrom.join(" and ")}` : "";
  return `Member ${id} is ${state}${isSlow ? ", with a slow disk" : ""}${cut}.`;
}

/** The label and style of each button. Those that clear a fault are primary. */
const buttons: Readonly<Record<BreakOrder["do"], readonly [text: string, style: string]>> = {
  stop: ["Stop", "destructive"],
  start: ["Start", "primary"],
  pause: ["Pause", ""],
  resume: ["Resume", "primary"],
  slow: ["Slow disk", ""],
  quicken: ["Restore disk", "primary"],
  cut: ["Disconnect", ""],
  mend: ["Reconnect", "primary"],
};

/** `isIdle` is true if the button would have no effect. */
function FaultButton({ given, isIdle = false }: { given: BreakOrder; isIdle?: boolean }): JSX.Element {
  const [text, style] = buttons[given.do];
  const isLink = "other" in given;
  return (
    <button
      type="button"
      class={style}
      aria-label={isLink ? undefined : `${text}${text.endsWith("disk") ? " of" : ""} member ${given.id}`}
      aria-disabled={isIdle}
      title={given.do === "slow" ? `Delay each fsync by ${slowDiskMs} ms` : undefined}
      onClick={() => order(given)}
    >
      {isLink ? `${text} ${given.id}–${given.other}` : text}
    </button>
  );
}
