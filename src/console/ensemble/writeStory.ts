import type { Member, TxnEvent, TxnType } from "../../core/stats/feedForm.ts";
import { nameText } from "../nameText.ts";
import { quorumOf, votersOf, type Mark, type Scene, type Story } from "./scene.ts";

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
  const isCutOff = !isCommitted(txn) && epochNow > Number(BigInt(txn.zxid) >> 32n);
  const teller = new WriteTeller(txn, members, via, isPast);
  if (isCutOff) teller.cutOff();
  return {
    scenes: teller.scenes,
    client: teller.via === null ? null : { session: txn.session, at: teller.via },
    zxid: txn.zxid,
    isOpen: !isCommitted(txn) && !isCutOff,
  };
}

function isCommitted({ steps }: TxnEvent): boolean {
  // An observer knows no steps, and hears of committed transactions alone.
  return steps.length === 0 || steps.some(({ step }) => step === "commit");
}

class WriteTeller {
  readonly scenes: Scene[] = [];
  readonly #txn: TxnEvent;
  readonly #marks = new Map<number, Mark>();
  readonly #voters: readonly number[];
  readonly #present: readonly number[];
  readonly #leader: number;
  /** The member that the client speaks to, or null if nobody has told it. */
  readonly via: number | null;

  constructor(txn: TxnEvent, members: readonly Member[], via: number | null, isPast: boolean) {
    this.#txn = txn;
    this.#voters = votersOf(members);
    // An observer does not know which followers were there.
    const isUnknown = ({ role }: Member): boolean => (isPast || txn.steps.length === 0) && role === "unknown";
    this.#present = members.filter((each) => each.role !== "gone" && !isUnknown(each)).map(({ id }) => id);
    for (const { id, role } of members) if (role === "gone") this.#marks.set(id, { isGone: true });
    for (const { id } of members.filter(isUnknown)) this.#marks.set(id, { isUnknown: true });
    this.#leader =
      txn.steps.find(({ step }) => step !== "ack")?.id ??
      members.find(({ role }) => role === "leader")?.id ??
      this.#present[0];
    this.via = this.#voters.length < 2 ? this.#leader : via;
    this.#request();
    this.#proposal();
    this.#acks();
    this.#end();
  }

  get #isAlone(): boolean {
    return this.#voters.length < 2;
  }

  get #others(): readonly number[] {
    return this.#present.filter((id) => id !== this.#leader);
  }

  #add(scene: Pick<Scene, "chapter" | "sentence"> & Partial<Scene>): void {
    const marks = new Map(this.#marks);
    this.scenes.push({ messages: [], tally: null, leader: this.#leader, afterMs: null, ...scene, marks });
  }

  #markAll(ids: readonly number[], entry: Mark["entry"] & string): void {
    for (const id of ids) this.#marks.set(id, { entry });
  }

  #request(): void {
    const { type, path } = this.#txn;
    const wish = type === "multi" || path === undefined ? wishes[type] : `${wishes[type]} ${nameText(path)}`;
    if (this.via === null) {
      const sentence = `A client asks to ${wish}. The request reaches the leader, member ${this.#leader}.`;
      this.#add({ chapter: "Request", sentence });
      return;
    }
    const isLeader = this.via === this.#leader;
    const asked = this.#isAlone ? "the server" : `member ${this.via}${isLeader ? ", the leader," : ""}`;
    this.#add({
      chapter: "Request",
      sentence: `A client asks ${asked} to ${wish}.`,
      messages: [{ from: "client", to: this.via, kind: "request", label: type === "error" ? "write" : type }],
    });
    if (isLeader) return;
    this.#add({
      chapter: "Forward",
      sentence: `Only the leader orders writes, so member ${this.via} forwards the request to member ${this.#leader}.`,
      messages: [{ from: this.via, to: this.#leader, kind: "request", label: "REQUEST" }],
    });
  }

  #proposal(): void {
    const asked = this.#present.filter((id) => this.#voters.includes(id));
    this.#markAll(asked, "received");
    const { zxid } = this.#txn;
    this.#add({
      chapter: "Proposal",
      sentence: this.#isAlone
        ? `The server assigns zxid ${zxid} and appends the write to its log.`
        : `The leader assigns zxid ${zxid} and proposes the write to its followers.`,
      messages: asked
        .filter((to) => to !== this.#leader)
        .map((to) => ({ from: this.#leader, to, kind: "proposal", label: "PROPOSAL" })),
      afterMs: this.#txn.steps.find(({ step }) => step === "proposal")?.afterMs ?? null,
    });
  }

  /** Each ack up to the majority is a scene of its own. The others change nothing. */
  #acks(): void {
    if (this.#txn.steps.length === 0) {
      const sentence = "A quorum has the write on disk. Observers do not see individual acks.";
      return this.#add({ chapter: "Ack", sentence, tally: this.#tally(quorumOf(this.#voters.length)) });
    }
    const acks = this.#txn.steps.filter(({ step, id }) => step === "ack" && this.#voters.includes(id));
    for (const [before, { id, afterMs }] of acks.slice(0, quorumOf(this.#voters.length)).entries()) {
      this.#marks.set(id, { entry: "synced" });
      this.#add({
        chapter: "Ack",
        sentence: this.#ackSentence(id, before + 1),
        messages: id === this.#leader ? [] : [{ from: id, to: this.#leader, kind: "ack", label: "ACK" }],
        tally: this.#tally(before + 1),
        afterMs,
      });
    }
  }

  #tally(yes: number): Scene["tally"] {
    return { yes, voters: this.#voters.length, what: "acknowledged" };
  }

  #ackSentence(id: number, yes: number): string {
    if (this.#isAlone) return "The write is synced to disk. A standalone server needs no other acks.";
    const who =
      id === this.#leader
        ? "The leader syncs the write to disk"
        : `Member ${id} syncs the write to disk and acknowledges it`;
    const count = `${yes} of ${this.#voters.length}`;
    return yes < quorumOf(this.#voters.length) ? `${who}: ${count}.` : `${who}: ${count}, a quorum.`;
  }

  /** Another epoch has begun before the commit. */
  cutOff(): void {
    const sentence =
      "The leader stepped down before the commit. The write survives only if it is in the next leader's log.";
    this.#add({ chapter: "No leader", sentence });
  }

  #end(): void {
    if (!isCommitted(this.#txn)) return;
    const commit = this.#txn.steps.find(({ step }) => step === "commit");
    this.#markAll(this.#present, "committed");
    const tally = this.#isAlone ? null : this.#tally(quorumOf(this.#voters.length));
    this.#add({
      chapter: "Commit",
      sentence: this.#isAlone
        ? "The write is committed and visible to all clients."
        : "A quorum has the write on disk, so the leader commits it and notifies all members.",
      messages: this.#others.map((to) => {
        // An observer hears of a write when it is committed.
        const label = this.#voters.includes(to) ? "COMMIT" : "INFORM";
        return { from: this.#leader, to, kind: "commit", label };
      }),
      tally,
      afterMs: commit?.afterMs ?? null,
    });
    const label = this.#txn.type === "error" ? "error" : "ok";
    this.#add({
      chapter: "Reply",
      sentence: this.#replySentence(commit?.afterMs ?? 0),
      messages: this.via === null ? [] : [{ from: this.via, to: "client", kind: "reply", label }],
    });
  }

  #replySentence(commitMs: number): string {
    const who =
      this.via === null ? "The client's member" : this.#isAlone ? "The server" : `Member ${this.via}`;
    const late = this.#txn.steps.filter(
      ({ step, id, afterMs }) => step === "ack" && afterMs > commitMs && this.#voters.includes(id),
    );
    const answer = `${who} returns ${this.#txn.type === "error" ? "the error" : "the result"} to the client.`;
    return late.length === 0 ? answer : `${answer} The commit did not wait for member ${late[0].id}.`;
  }
}
