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
      return <NoteRow at={event.at} text={`${numberText(event.txns)} transactions not sampled`} hasLog />;
    case "gap":
      return (
        <NoteRow
          at={event.at}
          text={`Disconnected since ${clockTime(event.since)}; writes from that period may be missing`}
          hasLog
        />
      );
    case "missed":
      return (
        <NoteRow
          at={event.at}
          text={`${numberText(event.events)} events dropped because this page fell behind`}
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
  if (candidate === null) return `member ${from} has not voted yet`;
  return state === "looking"
    ? `member ${from} votes for member ${candidate}`
    : `member ${from} reports member ${candidate} as leader`;
}

function whatOf({ type, path, parts, below, session }: TxnEvent): string {
  if (below !== undefined) return `under ${nameText(below)}`;
  if (type === "unknown") return "no commit seen by this server";
  const names = path === undefined ? parts?.map((part) => nameOf(part)) : [nameText(path)];
  return names?.join(", ") ?? `session ${session}`;
}

function nameOf({ type, path }: Pick<TxnEvent, "type" | "path">): string {
  return path === undefined ? type : nameText(path);
}

const kindWords: Readonly<Partial<Record<TxnType, string>>> = { error: "failed", unknown: "proposed" };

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
      <a href={hrefOf("ensemble", [zxid])} title="Replay this write">
        <code>{zxid}</code>
      </a>
      <span class="transactions-what">{whatOf(txn)}</span>
      <span class="transactions-steps">
        {steps.map(({ step, id, afterMs }) => (
          <span key={`${step} ${id}`} class={`badge ${step}`} title={`after ${shortMs(afterMs)}`}>
            {step}
            {step === "ack" && ` ${id}`}
          </span>
        ))}
        {steps.length === 0 && (
          <span class="faint">{txn.isLogged ? "from the transaction log" : "no timing on an observer"}</span>
        )}
        <span class="transactions-time">{commit === undefined ? "–" : shortMs(commit.afterMs)}</span>
      </span>
    </div>
  );
}
