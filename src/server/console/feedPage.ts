import type { WebSocket } from "ws";
import { formatHex, parseHex } from "../../../protocol/longs.ts";
import { Perms } from "../../../protocol/flags.ts";
import type {
  AccessEvent,
  Answer,
  Ask,
  AskTransactions,
  FeedEvent,
  FeedLogin,
  PageMessage,
  TxnEvent,
} from "../../core/stats/feedForm.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import { sessionPassword } from "../../core/java/javaRandom.ts";
import { passwordFits } from "../../core/server/clients/connectFrames.ts";
import { errorText } from "../../core/thrown.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { clearTimeout, setImmediate, setTimeout, steadyMs, wallMs } from "../../node/realTime.ts";
import { answerTo, settingsOf, type AnswerSource } from "./feedAnswers.ts";
import { readMessage } from "./feedQuestion.ts";
import type { FeedRecorder } from "./feedRecorder.ts";
import type { LoggedTxn } from "./logPages.ts";
import type { PastTxns } from "./pastTxns.ts";
import { aclsTo, nearestAbove, type PathAcls } from "./pathAcls.ts";
import type { SessionBook } from "./sessionBook.ts";
import type { TxnPart, WatchedTxn } from "./txnWatch.ts";

/** Events for a page are dropped while its send buffer exceeds this size. */
const unreadBytesMax = 512 * 1024;
/** Time limit for a page to identify its session. */
const nameMsMax = 10_000;
/** Maximum number of queries per page per second. */
const questionsMax = 20;
/**
 * Maximum number of concurrent transaction queries, and the number of transactions whose paths are checked
 * per event-loop iteration.
 */
const readingsMax = 4;
const txnsPerTurn = 10;
/** An ACL that grants nothing, so only clients that bypass ACL checks can read the znode. */
const closedAcls: PathAcls = [[{ perms: 0, id: { scheme: "world", id: "anyone" } }]];
/** WebSocket close codes (RFC 6455). */
const refused = 1008;
const failed = 1011;
const tryLater = 1013;

type ShownTxn = Omit<WatchedTxn, "startMs" | "isCommitted" | "isTold">;

/** The dependencies of a page, including the AdminServer's credential check. */
export interface FeedHost {
  readonly source: OperationsSource;
  readonly book: SessionBook;
  readonly recorder: FeedRecorder;
  readonly past: PastTxns;
  /** Whether the page is exempt from authentication. */
  readonly isFree: boolean;
  /** Resolves to the reason the credentials were rejected, or null if they are valid. */
  judge(login: string): Promise<string | null>;
  /** Called once the page has identified its session. */
  joined(page: FeedPage): void;
}

/** The feed connection of one console, from handshake to close. */
export class FeedPage {
  readonly #web: WebSocket;
  readonly #host: FeedHost;
  /** Whether the page has identified itself. */
  #isKnown = false;
  /** 0 if the page has no session. */
  #sessionId = 0n;
  /**
   * The session's identities. Cached so that they survive an election, during which there are no client
   * connections.
   */
  #ids: readonly AuthId[] = [];
  #login: AccessEvent["login"];
  #missed = 0;
  #questions = 0;
  #hasGotFigures = false;
  #readings = 0;
  readonly #search: AnswerSource["search"] = { last: null };

  constructor(web: WebSocket, host: FeedHost) {
    this.#web = web;
    this.#host = host;
    this.#login = host.isFree ? "free" : "needed";
    web.on("message", (data, isBinary) => {
      const message = isBinary ? null : readMessage(String(data));
      if (message === null) return web.close(refused, "this is no message of the console");
      this.#take(message).catch((error: unknown) => {
        host.source.log.error(
          { err: error },
          `a console's message could not be answered: ${errorText(error)}`,
        );
        web.close(failed, "internal server error");
      });
    });
    // The socket closes automatically after an error.
    web.on("error", () => undefined);
    const timer = setTimeout(() => {
      if (!this.#isKnown) web.close(refused, "name the session first");
    }, nameMsMax);
    web.on("close", () => clearTimeout(timer));
  }

  async #take(message: PageMessage): Promise<void> {
    if ("session" in message || "visit" in message) {
      if (this.#isKnown) return this.#web.close(refused, "the session is named already");
      return this.#join(message, "session" in message ? this.#named(message) : 0n);
    }
    if (!this.#isKnown) return this.#web.close(refused, "name the session first");
    // Unlike events, responses cannot be dropped.
    if (this.#web.bufferedAmount > unreadBytesMax)
      return this.#web.close(tryLater, "the page is not reading messages");
    if ("login" in message) return this.#logIn(message.login);
    const error = this.#refusalOf(message);
    if (error !== null) return this.#send({ answer: message.ask, error });
    this.#send(message.what === "transactions" ? await this.#earlier(message) : this.#answer(message));
  }

  /**
   * Returns the session ID if the password matches and the session is open on this server, otherwise null. A
   * server without a role cannot tell which sessions are open, so it checks only the password.
   */
  #named({ session, password }: FeedLogin): bigint | null {
    const { core } = this.#host.source.machines;
    const id = parseHex(session);
    if (id === null || !passwordFits(Buffer.from(password, "hex"), sessionPassword(id))) return null;
    return core === null || core.timeouts.has(id) || core.sessions.get(id) !== undefined ? id : null;
  }

  async #join({ login }: Pick<FeedLogin, "login">, sessionId: bigint | null): Promise<void> {
    if (sessionId === null) return this.#web.close(refused, "there is no such session here");
    this.#isKnown = true;
    this.#sessionId = sessionId;
    if (login === undefined || this.#login === "free") this.#sendAccess();
    else await this.#logIn(login);
    // The page may have disconnected while authentication was pending.
    if (this.#web.readyState === this.#web.OPEN) this.#host.joined(this);
  }

  async #logIn(login: string): Promise<void> {
    if (this.#login === "free") return this.#sendAccess();
    const error = await this.#host.judge(login);
    this.#login = error === null ? "given" : "needed";
    this.#sendAccess(error);
  }

  #sendAccess(error: string | null = null): void {
    this.#send([{ kind: "access", login: this.#login, ...(error === null ? {} : { error }) }]);
  }

  #refusalOf({ what }: Ask): string | null {
    if (this.#login === "needed" && what !== "watchers" && what !== "figures")
      return "log in to the AdminServer first";
    const isTooMany =
      ++this.#questions > questionsMax ||
      (what === "figures" && this.#hasGotFigures) ||
      (what === "transactions" && this.#readings >= readingsMax);
    return isTooMany ? "too many requests; try again" : null;
  }

  async #earlier(question: AskTransactions): Promise<Answer> {
    const { past, recorder } = this.#host;
    this.#readings++;
    try {
      const txns: TxnEvent[] = [];
      for (const txn of await past.read(question, () => this.#web.readyState === this.#web.OPEN)) {
        if (txns.length % txnsPerTurn === 0) await new Promise((done) => setImmediate(done));
        this.#renewIds();
        txns.push("steps" in txn ? this.#shown(txn) : this.#shownOfLog(txn));
      }
      return { answer: question.ask, txns, hasLog: past.hasLog, knowsAcls: recorder.znodes !== null };
    } catch (error) {
      return { answer: question.ask, error: `cannot read the transaction log: ${errorText(error)}` };
    } finally {
      this.#readings--;
    }
  }

  #answer(question: Exclude<Ask, AskTransactions>): Answer {
    const { ask: answer } = question;
    const { source, book, recorder } = this.#host;
    const { core } = source.machines;
    if (question.what === "figures") {
      this.#hasGotFigures = true;
      return { answer, figures: recorder.hour.figures(steadyMs()) };
    }
    if (question.what === "configuration") return { answer, settings: settingsOf(source.config) };
    if (core === null) return { answer, error: "this server has no leader; try again" };
    source.clock.enter();
    this.#renewIds();
    return answerTo(question, {
      core,
      book,
      search: this.#search,
      ownId: this.#sessionId,
      seesSessions: this.#login !== "needed",
      knew: (path, acls) => this.#mayKnow(path, acls),
      mayRead: (path) => this.#mayRead(path),
    });
  }

  #mayRead(path: string): boolean {
    const { tree } = this.#host.recorder.znodes ?? {};
    return tree !== undefined && tree.find(path) !== noNode && this.#mayKnow(path, aclsTo(tree, path));
  }

  /**
   * Checks whether the page's session can discover a path and read its znode. The session must have had
   * access when the event occurred and must still have it, because a znode that was public then may hold a
   * secret now.
   */
  #mayKnow(path: string, then: PathAcls | null): boolean {
    const { znodes } = this.#host.recorder;
    if (znodes === null || then === null) return false;
    const { tree, access } = znodes;
    const allows = (acls: PathAcls): boolean =>
      acls.every((acl) => access.allows(acl, Perms.READ, this.#ids));
    return allows(then) && allows(aclsTo(tree, path) ?? then);
  }

  /**
   * Refreshes the identities, because the session may have authenticated since the last call. Returns false
   * if the session has ended.
   */
  #renewIds(): boolean {
    const { core } = this.#host.source.machines;
    if (core === null || this.#sessionId === 0n) return true;
    const session = core.sessions.get(this.#sessionId);
    const connection = session?.connection ?? null;
    if (connection !== null) this.#ids = connection.authIds;
    return session !== undefined || core.timeouts.has(this.#sessionId);
  }

  /** Resets the per-second query limits. */
  secondBegins(): void {
    this.#questions = 0;
    this.#hasGotFigures = false;
  }

  /** Sends new events, omitting paths that the page is not allowed to read. */
  tell(events: readonly FeedEvent[], txns: readonly WatchedTxn[]): void {
    if (!this.#renewIds()) return this.#web.close(refused, "the session has ended");
    const shown = this.#login === "needed" ? [] : txns.map((txn) => this.#shown(txn));
    const all = [...events, ...shown];
    if (all.length === 0) return;
    if (this.#web.bufferedAmount > unreadBytesMax) {
      this.#missed += all.length;
      return;
    }
    if (this.#missed > 0) all.push({ kind: "missed", at: wallMs(), events: this.#missed });
    this.#missed = 0;
    this.#send(all);
  }

  #shown({ zxid, at, type, parts, session, via, bytes, steps }: ShownTxn): TxnEvent {
    const pathOf = ({ path, acls }: TxnPart): { path?: string } =>
      path !== null && this.#mayKnow(path, acls) ? { path } : {};
    const isMulti = type === "multi";
    return {
      kind: "txn",
      at,
      zxid: formatHex(zxid),
      type,
      ...(isMulti || parts.length === 0 ? {} : pathOf(parts[0])),
      ...(isMulti ? { parts: parts.map((part) => ({ type: part.type, ...pathOf(part) })) } : {}),
      session: formatHex(session),
      ...(via === null ? {} : { via }),
      bytes,
      // An observer's timings only reflect a single packet passing through it, so omit them.
      steps: this.#host.source.machines.peer?.isParticipant === false ? [] : steps,
    };
  }

  /**
   * The log does not record who could read a znode at the time, so the page sees only paths that it can
   * discover now.
   */
  #shownOfLog({ parts, ...txn }: LoggedTxn): TxnEvent {
    const { tree } = this.#host.recorder.znodes ?? {};
    const known = parts.map(({ type, path }) => {
      const acls =
        path === null || tree === undefined || tree.find(path) === noNode ? null : aclsTo(tree, path);
      return { type, path, acls: acls ?? closedAcls };
    });
    const shown = this.#shown({ ...txn, parts: known, via: null, steps: [] });
    const path = txn.type === "multi" || shown.path !== undefined ? null : (parts[0]?.path ?? null);
    const below = path === null || tree === undefined ? "" : nearestAbove(tree, path);
    return { ...shown, isLogged: true, ...(below !== "" && this.#mayRead(below) ? { below } : {}) };
  }

  #send(message: Answer | readonly FeedEvent[]): void {
    if (this.#web.readyState === this.#web.OPEN) this.#web.send(JSON.stringify(message));
  }
}
