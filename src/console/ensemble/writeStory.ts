import type { Member, TxnEvent, TxnType } from "../../core/stats/feedForm.ts";
import { nameText } from "../nameText.ts";
import { emptyScene, quorumOf, votersOf, type Mark, type Scene, type Story } from "./scene.ts";

/** What a client wants, as a sentence goes on after "asks member 1 to". */
const wishes: Readonly<Record<TxnType, string>> = {
  create: "create",
  createContainer: "create",
  createTTL: "create",
  delete: "delete",
  setData: "update",
  setACL: "set the ACL of",
  check: "check",
  multi: "run a multi",
  reconfig: "reconfigure the ensemble",
  createSession: "create a session",
  closeSession: "close its session",
  error: "run an operation that fails",
  unknown: "write",
};

/** Returns a transaction in few words: `setData /a`. */
export function txnTitle({ type, path }: Pick<TxnEvent, "type" | "path">): string {
  if (type === "unknown") return "uncommitted write";
  return path === undefined ? type : `${type} ${nameText(path)}`;
}

/**
 * Tells how a write has passed through the ensemble, as far as the server has heard it. `via` is the member
 * that has passed the request on, or null if only the leader knows it. `epochNow` is that of the server.
 * `isPast`: the page has not seen who was there, so a member whose role is unknown may have been gone.
 */
export function writeStory(
  txn: TxnEvent,
  members: readonly Member[],
  via: number | null,
  epochNow = 0,
  isPast = false,
): Story {
  const { type, path, steps, zxid } = txn;
  const voters = votersOf(members);
  const isAlone = voters.length < 2;
  const quorum = quorumOf(voters.length);
  const marks = new Map<number, Mark>();
  const present: number[] = [];
  for (const { id, role } of members)
    if (role === "gone") marks.set(id, { isGone: true });
    // An observer does not know which followers were there.
    else if (role === "unknown" && (isPast || steps.length === 0)) marks.set(id, { isUnknown: true });
    else present.push(id);
  const leader =
    steps.find(({ step }) => step !== "ack")?.id ??
    members.find(({ role }) => role === "leader")?.id ??
    present[0];
  if (isAlone) via = leader;
  const followers = present.filter((id) => id !== leader);
  const scenes: Scene[] = [];
  const add = (chapter: Scene["chapter"], sentence: string, more: Partial<Scene> = {}): void =>
    void scenes.push({ ...emptyScene, chapter, sentence, leader, marks: new Map(marks), ...more });
  const tally = (yes: number): Scene["tally"] => ({ yes, voters: voters.length, what: "acknowledged" });
  const timeOf = (name: string): number | null => steps.find(({ step }) => step === name)?.afterMs ?? null;

  const wish = type === "multi" || path === undefined ? wishes[type] : `${wishes[type]} ${nameText(path)}`;
  if (via === null)
    add("Request", `A client asks to ${wish}. The request reaches the leader, member ${leader}.`);
  else {
    const asked = isAlone ? "the server" : `member ${via}${via === leader ? ", the leader," : ""}`;
    add("Request", `A client asks ${asked} to ${wish}.`, {
      messages: [{ from: "client", to: via, kind: "request", label: type === "error" ? "write" : type }],
    });
    if (via !== leader)
      add(
        "Forward",
        `Only the leader orders writes, so member ${via} forwards the request to member ${leader}.`,
        { messages: [{ from: via, to: leader, kind: "request", label: "REQUEST" }] },
      );
  }

  for (const id of present) if (voters.includes(id)) marks.set(id, { entry: "received" });
  const proposal = isAlone
    ? `The server assigns zxid ${zxid} and appends the write to its log.`
    : `The leader assigns zxid ${zxid} and proposes the write to its followers.`;
  add("Proposal", proposal, {
    messages: followers
      .filter((id) => voters.includes(id))
      .map((to) => ({ from: leader, to, kind: "proposal", label: "PROPOSAL" })),
    afterMs: timeOf("proposal"),
  });

  if (steps.length === 0)
    add("Ack", "A quorum has the write on disk. Observers do not see individual acks.", {
      tally: tally(quorum),
    });
  const acks = steps.filter(({ step, id }) => step === "ack" && voters.includes(id));
  // Each ack up to the majority is a scene of its own. The others change nothing.
  for (const [i, { id, afterMs }] of acks.slice(0, quorum).entries()) {
    marks.set(id, { entry: "synced" });
    const who =
      id === leader
        ? "The leader syncs the write to disk"
        : `Member ${id} syncs the write to disk and acknowledges it`;
    const sentence = isAlone
      ? "The write is synced to disk. A standalone server needs no other acks."
      : `${who}: ${i + 1} of ${voters.length}${i + 1 < quorum ? "" : ", a quorum"}.`;
    add("Ack", sentence, {
      messages: id === leader ? [] : [{ from: id, to: leader, kind: "ack", label: "ACK" }],
      tally: tally(i + 1),
      afterMs,
    });
  }

  const story = {
    scenes,
    client: via === null ? null : { session: txn.session, at: via },
    zxid,
    isOpen: false,
  };
  const commitMs = timeOf("commit");
  // An observer knows no steps, and hears of committed transactions alone.
  if (commitMs === null && steps.length > 0) {
    if (epochNow <= Number(BigInt(zxid) >> 32n)) return { ...story, isOpen: true };
    add(
      "No leader",
      "The leader stepped down before the commit. The write survives only if it is in the next leader's log.",
    );
    return story;
  }

  for (const id of present) marks.set(id, { entry: "committed" });
  const commit = isAlone
    ? "The write is committed and visible to all clients."
    : "A quorum has the write on disk, so the leader commits it and notifies all members.";
  add("Commit", commit, {
    messages: followers.map((to) => {
      // An observer hears of a write when it is committed.
      return { from: leader, to, kind: "commit", label: voters.includes(to) ? "COMMIT" : "INFORM" };
    }),
    tally: isAlone ? null : tally(quorum),
    afterMs: commitMs,
  });

  const who = via === null ? "The client's member" : isAlone ? "The server" : `Member ${via}`;
  const [result, label] = type === "error" ? ["the error", "error"] : ["the result", "ok"];
  const late = acks.find(({ afterMs }) => afterMs > (commitMs ?? 0));
  const note = late === undefined ? "" : ` The commit did not wait for member ${late.id}.`;
  add("Reply", `${who} returns ${result} to the client.${note}`, {
    messages: via === null ? [] : [{ from: via, to: "client", kind: "reply", label }],
  });
  return story;
}
