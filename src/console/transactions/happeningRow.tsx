import type { JSX } from "preact";
import { clockTime, numberText, shortMs } from "../timeWords.ts";
import type { RoleEvent, TxnEvent, TxnType, VoteEvent } from "../../core/stats/feedForm.ts";
import type { Happening } from "../happenings.ts";
import { nameText } from "../nameText.ts";
import { hrefOf } from "../pageRoute.ts";

/** One line of the log. */
export function HappeningRow({ event }: { event: Happening }): JSX.Element {
  switch (event.kind) {
    case "txn":
      return <TxnRow txn={event} />;
    case "vote":
    case "role":
      return <ElectionRow event={event} />;
    case "counted":
      return noteRow(event.at, `${numberText(event.txns)} transactions not sampled`, true);
    case "gap":
      return noteRow(
        event.at,
        `Disconnected since ${clockTime(event.since)}; writes from that period may be missing`,
        true,
      );
    case "missed":
      return noteRow(event.at, `${numberText(event.events)} events dropped because this page fell behind`);
  }
}

/** `hasLog` links the note to the transaction log, which may have the transactions that it stands for. */
function noteRow(at: number, text: string, hasLog = false): JSX.Element {
  return (
    <div class="transactions-row transactions-note">
      <time>{clockTime(at)}</time>
      <span class="transactions-what">
        {hasLog ? <a href={hrefOf("transactions", [new Date(at).toISOString()])}>{text}</a> : text}
      </span>
    </div>
  );
}

function ElectionRow({ event }: { event: VoteEvent | RoleEvent }): JSX.Element {
  const text = event.kind === "vote" ? voteText(event) : `member ${event.id} is ${event.role}`;
  return (
    <div class="transactions-row">
      <time>{clockTime(event.at)}</time>
      <span class="transactions-kind vote">{event.kind}</span>
      {event.kind === "vote" ? (
        <code>{event.zxid}</code>
      ) : (
        <a href={hrefOf("ensemble", ["election", String(event.id), String(event.at)])}>election</a>
      )}
      <span class="transactions-what">{`${text}, epoch ${event.epoch}`}</span>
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
  const names =
    path === undefined ? parts?.map((part) => nameText(part.path ?? part.type)) : [nameText(path)];
  return names?.join(", ") ?? `session ${session}`;
}

const kindWords: Readonly<Partial<Record<TxnType, string>>> = { error: "failed", unknown: "proposed" };

function TxnRow({ txn }: { txn: TxnEvent }): JSX.Element {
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
        <span class="transactions-time number faint">
          {commit === undefined ? "–" : shortMs(commit.afterMs)}
        </span>
      </span>
    </div>
  );
}
