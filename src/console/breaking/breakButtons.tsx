import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import {
  slowDiskMs,
  type BreakOrder,
  type MemberAct,
  type StagedMember,
} from "../../core/stats/breakForm.ts";
import { withText } from "../textScale.ts";
import { openStageLink, order, staged } from "./stageLink.ts";

/** The middle of a card, in CSS pixels beside text of the usual size. */
interface Spot {
  readonly x: number;
  readonly y: number;
}

interface BreakForm {
  readonly url: string;
  /** The cards in the order of the ids. Null if the buttons have no room on the stage. */
  readonly cards: readonly Spot[] | null;
  readonly cardHeight: number;
}

/** With more members, the lines cross where their buttons would be. */
const linedMembersMax = 3;
const patienceMs = 1500;

/** Buttons that break each member and each line. Each one becomes the button that undoes it. */
export function BreakButtons({ url, cards, cardHeight }: BreakForm): JSX.Element {
  useEffect(() => openStageLink(url), [url]);
  const { members = [], error } = staged.value ?? {};
  const cardOf = (id: number): Spot | undefined => cards?.[id - 1];
  const lines = members.flatMap((member) =>
    members.slice(member.id).map(({ id }) => ({ member, other: id })),
  );
  return (
    <div class="breaking" role="group" aria-label="Break it">
      {members.map((member) => (
        <MemberButtons key={member.id} member={member} card={cardOf(member.id)} below={cardHeight / 2 + 4} />
      ))}
      <hr />
      {lines.map(({ member: { id, cutFrom }, other }) => {
        const [one, two] = members.length > linedMembersMax ? [] : [cardOf(id), cardOf(other)];
        const isCut = cutFrom.includes(other);
        const verb = isCut ? "Mend" : "Cut";
        return (
          <div
            key={`${id} ${other}`}
            {...at(one && two && { x: (one.x + two.x) / 2, y: (one.y + two.y) / 2 })}
          >
            <Act
              given={{ do: isCut ? "mend" : "cut", id, other }}
              undoes={isCut}
              text={`${verb} ${id}–${other}`}
            />
          </div>
        );
      })}
      <p role="status" class={error === undefined ? "unseen" : "note bad"}>
        {error ?? members.map(stateWords).join(" ")}
      </p>
      {staged.value === null && <p class="faint">Looking for the command that runs these servers…</p>}
    </div>
  );
}

/** The buttons alone, on a page that no server has answered yet. Mostly one does before they would show. */
export function WithoutStage({ url }: Pick<BreakForm, "url">): JSX.Element {
  const isLate = useSignal(false);
  useEffect(() => {
    const timer = setTimeout(() => (isLate.value = true), patienceMs);
    return () => clearTimeout(timer);
  }, []);
  return <div class="page">{isLate.value && <BreakButtons url={url} cards={null} cardHeight={0} />}</div>;
}

function at(spot: Spot | undefined): { class?: string; style?: { left: string; top: string } } {
  return spot === undefined
    ? {}
    : { class: "breaking-placed", style: { left: withText(spot.x), top: withText(spot.y) } };
}

function stateWords({ id, state, isSlow, cutFrom }: StagedMember): string {
  const cut = cutFrom.length > 0 ? `, cut from ${cutFrom.join(" and ")}` : "";
  return `Member ${id} is ${state}${isSlow ? ", with a slow disk" : ""}${cut}.`;
}

interface MemberForm {
  readonly member: StagedMember;
  readonly card: Spot | undefined;
  /** From the middle of the card to that of the buttons. */
  readonly below: number;
}

function MemberButtons({ member: { id, state, isSlow }, card, below }: MemberForm): JSX.Element {
  const acts: readonly (readonly [MemberAct, string, boolean])[] = [
    state === "stopped" ? ["start", "Start", true] : ["stop", "Stop", false],
    state === "paused" ? ["resume", "Resume", true] : ["pause", "Pause", false],
    isSlow ? ["quicken", "Quicken disk", true] : ["slow", "Slow disk", false],
  ];
  return (
    <div {...at(card && { x: card.x, y: card.y + below })}>
      {card === undefined && <b aria-hidden="true">{id}</b>}
      {acts.map(([act, text, undoes], i) => (
        <Act
          key={i}
          given={{ do: act, id }}
          undoes={undoes}
          text={text}
          isIdle={act === "pause" && state === "stopped"}
        />
      ))}
    </div>
  );
}

interface ActForm {
  readonly given: BreakOrder;
  readonly text: string;
  readonly undoes: boolean;
  /** Whether it would do nothing now. */
  readonly isIdle?: boolean;
}

function Act({ given, text, undoes, isIdle = false }: ActForm): JSX.Element {
  const whose = "other" in given ? "" : `${text.endsWith("disk") ? " of" : ""} member ${given.id}`;
  return (
    <button
      type="button"
      class={undoes ? "breaking-undo" : undefined}
      aria-label={`${text}${whose}`}
      aria-disabled={isIdle}
      title={given.do === "slow" ? `Each sync of its log takes ${slowDiskMs} ms` : undefined}
      onClick={() => order(given)}
    >
      {text}
    </button>
  );
}
