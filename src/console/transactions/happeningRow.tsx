import type { JSX } from "preact";
import { clockTime, numberText, shortMs } from "../timeWords.ts";
import type { TxnEvent, TxnType, VoteEvent } from "../../core/stats/feedForm.ts";
import type { Happening } from "../happenings.ts";
import { nameText } from "../nameText.ts";
import { hrefOf } from "../pageRoute.ts";

/** One line of the log. */
export function HappeningRow({ event }: { readonly event: Happening }): JSX.Element {
  switch (event.kind) {
    case "txn":
      return <TxnRow txn={event} />;
    case "vote":
      return (
        <ElectionRow
          at={event.at}
          kind="vote"
          zxid={event.zxid}
          text={`${voteText(event)}, epoch ${event.epoch}`}
        />
      );
    case "role":
      return (
        <ElectionRow
          at={event.at}
          kind="role"
          text={`member ${event.id} is ${event.role}, epoch ${event.epoch}`}
          href={hrefOf("ensemble", ["election", String(event.id), String(event.at)])}
        />
      );
    case "counted":
      return (
        <NoteRow at={event.at} text={`${numberText(event.txns)} more transactions, only counted`} hasLog />
      );
    case "gap":
      return (
        <NoteRow
          at={event.at}
          text={`This page heard nothing since ${clockTime(event.since)}, so writes of that time may be missing here`}
          hasLog
        />
      );
    case "missed":
      return (
        <NoteRow
          at={event.at}
          text={`${numberText(event.events)} events left out, because this page was too slow`}
        />
      );
  }
}

interface NoteRowForm {
  readonly at: number;
  readonly text: string;
  /** Whether it stands for transactions that the log on disk may have. */
  readonly hasLog?: boolean;
}

function NoteRow({ at, text, hasLog = false }: NoteRowForm): JSX.Element {
  return (
    <div class="transactions-row transactions-note">
      <time>{clockTime(at)}</time>
      <span class="transactions-what">
        {hasLog ? <a href={hrefOf("transactions", [new Date(at).toISOString()])}>{text}</a> : text}
      </span>
    </div>
  );
}

interface ElectionRowForm {
  readonly at: number;
  readonly kind: "vote" | "role";
  readonly zxid?: string;
  /** Where its election is told. */
  readonly href?: string;
  readonly text: string;
}

function ElectionRow({ at, kind, zxid, href, text }: ElectionRowForm): JSX.Element {
  return (
    <div class="transactions-row">
      <time>{clockTime(at)}</time>
      <span class="transactions-kind vote">{kind}</span>
      {href === undefined ? <code>{zxid}</code> : <a href={href}>election</a>}
      <span class="transactions-what">{text}</span>
    </div>
  );
}

function voteText({ from, for: candidate, state }: VoteEvent): string {
  if (candidate === null) return `member ${from} votes for nobody yet`;
  return state === "looking"
    ? `member ${from} votes for member ${candidate}`
    : `member ${from} says that member ${candidate} leads`;
}

function whatOf({ type, path, parts, below, session }: TxnEvent): string {
  if (below !== undefined) return `below ${nameText(below)}`;
  if (type === "unknown") return "not committed, as far as this server has heard";
  const names = path === undefined ? parts?.map((part) => nameOf(part)) : [nameText(path)];
  return names?.join(", ") ?? `session ${session}`;
}

function nameOf({ type, path }: Pick<TxnEvent, "type" | "path">): string {
  return path === undefined ? type : nameText(path);
}

const kindWords: Readonly<Partial<Record<TxnType, string>>> = { error: "refused", unknown: "proposed" };

function TxnRow({ txn }: { readonly txn: TxnEvent }): JSX.Element {
  const { at, zxid, type, steps } = txn;
  // Slower members may have it on their disks later. Nobody waits for them.
  const commit = steps.find(({ step }) => step === "commit");
  return (
    <div class="transactions-row">
      <time>{clockTime(at)}</time>
      <span class={type === "error" ? "transactions-kind refused" : "transactions-kind"}>
        {kindWords[type] ?? type}
      </span>
      <a href={hrefOf("ensemble", [zxid])} title="Show how it passed">
        <code>{zxid}</code>
      </a>
      <span class="transactions-what">{whatOf(txn)}</span>
      <span class="transactions-steps">
        {steps.map(({ step, id, afterMs }) => (
          <span key={`${step} ${id}`} class={`transactions-step ${step}`} title={`after ${shortMs(afterMs)}`}>
            {step}
            {step === "ack" && ` ${id}`}
          </span>
        ))}
        {steps.length === 0 && (
          <span class="faint">{txn.isLogged ? "from the log on disk" : "an observer knows no times"}</span>
        )}
        <span class="transactions-time">{commit === undefined ? "–" : shortMs(commit.afterMs)}</span>
      </span>
    </div>
  );
}
