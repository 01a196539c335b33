import { setTimeout as sleep } from "node:timers/promises";
import { Code, requests } from "../../../../test/harness/rawClient.ts";
import type { ZnodeDump } from "../../../harness/dumpTree.ts";
import type { Request } from "../clients/requests.ts";
import { Session, type Endpoint, type Reply, type SessionOptions } from "../clients/session.ts";
import { ServerError, type Finding, type WorkloadName } from "../rowTypes.ts";
import { defaultTimeoutMs, getErrorMessage, withTimeoutFallback } from "../timeouts.ts";

/**
 * Maximum pause between a client's steps. The pause leaves CPU time for the servers on a two-core machine.
 */
const maxThinkTimeMs = 40;
/** Number of operations that a workload must complete to count as making progress. */
const minProgressOperations = 10;

export type Tree = ReadonlyMap<string, ZnodeDump>;

/** Context shared by all workloads. */
export interface WorkloadContext {
  readonly endpoints: readonly Endpoint[];
  readonly random: () => number;
  readonly onWritten: () => void;
}

/** One iteration of a client's loop. It is called repeatedly until the workload stops. */
export type Step = () => Promise<void>;

/**
 * A set of clients that run one type of operation under a znode named after the workload, plus the checker
 * for their history.
 */
export abstract class Workload {
  abstract readonly name: WorkloadName;
  readonly findings: Finding[] = [];
  /** Number of operations with a definite outcome. */
  completedCount = 0;
  /** Input to the checker. It is saved for debugging if the row fails. */
  abstract readonly history: unknown;
  protected readonly context: WorkloadContext;
  readonly #sessions: Session[] = [];
  #clientLoops: Promise<void>[] = [];
  #isStopping = false;
  #createdSessionCount = 0;

  constructor(context: WorkloadContext) {
    this.context = context;
  }

  /** Returns the znodes that the clients need, with their initial data. */
  protected abstract getInitialZnodes(): readonly (readonly [path: string, data: string])[];

  /** Returns one step function per client. */
  protected abstract createClients(): readonly Step[];

  /** Checks the history against the members' final tree. */
  abstract verify(tree: Tree): void;

  /** Returns a function that checks whether the workload has made progress since this call. */
  watchProgress(): () => boolean {
    const targetCount = this.completedCount + minProgressOperations;
    return () => this.completedCount >= targetCount;
  }

  protected get isRunning(): boolean {
    return !this.#isStopping && this.findings.length === 0;
  }

  async start(): Promise<void> {
    const session = this.createSession();
    for (const [path, data] of this.getInitialZnodes())
      this.checkReply(await session.sendWithRetry(requests.create(path, data)), Code.nodeExists);
    const steps = this.createClients();
    // A member may lag behind, so write once from each session to guarantee that the session sees the initial
    // znodes.
    await Promise.all(this.#sessions.map((client) => client.sendWithRetry(requests.create(`/${this.name}`))));
    this.#clientLoops = steps.map((step) => this.#runLoop(step));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    const allStopped = Promise.all(this.#clientLoops).then(() =>
      Promise.all(this.#sessions.map((session) => session.close())),
    );
    if ((await withTimeoutFallback(allStopped, defaultTimeoutMs, null)) === null)
      this.reportViolation("timed out stopping a client");
  }

  protected reportViolation(message: string): void {
    this.findings.push({ column: this.name, message });
  }

  /**
   * Reports a violation caused by member `sid`. The violation counts as a known issue if that member runs
   * Apache ZooKeeper.
   */
  protected reportMemberViolation(sid: number, label: string, message: string): void {
    this.findings.push({ column: this.name, message, culprit: { sid, label } });
  }

  /** Creates a session that must stay alive until the workload stops. */
  protected createSession(options: Partial<SessionOptions> = {}): Session {
    const session = this.createUnmanagedSession(options);
    this.#sessions.push(session);
    return session;
  }

  /** Creates a session that the caller must close. Successive sessions start on different members. */
  protected createUnmanagedSession(options: Partial<SessionOptions> = {}): Session {
    const { endpoints, onWritten } = this.context;
    const startIndex = this.#createdSessionCount++ % endpoints.length;
    const rotatedEndpoints = [...endpoints.slice(startIndex), ...endpoints.slice(0, startIndex)];
    return new Session({
      endpoints: rotatedEndpoints,
      onWritten,
      onViolation: (message) => this.reportViolation(message),
      ...options,
    });
  }

  /** Creates one client per member, each with its own session, and returns their step functions. */
  protected createClientPerMember(createStep: (session: Session, clientIndex: number) => Step): Step[] {
    return this.context.endpoints.map((_, clientIndex) => createStep(this.createSession(), clientIndex));
  }

  /**
   * Sends a request without retrying. Throws if the reply has an error other than a connection loss or one of
   * `allowedErrors`.
   */
  protected async sendChecked(
    session: Session,
    request: Request,
    ...allowedErrors: number[]
  ): Promise<Reply> {
    return this.checkReply(await session.send(request), ...allowedErrors);
  }

  protected checkReply(reply: Reply, ...allowedErrors: number[]): Reply {
    if ([Code.ok, Code.connectionLoss, ...allowedErrors].includes(reply.err)) return reply;
    throw new ServerError(reply.sid, `returned unexpected error ${reply.err}`);
  }

  async #runLoop(step: Step): Promise<void> {
    try {
      while (this.isRunning) {
        await step();
        if (this.#sessions.some(({ hasEnded }) => hasEnded))
          this.reportViolation("a session expired prematurely");
        await sleep(this.context.random() * maxThinkTimeMs);
      }
    } catch (error) {
      this.reportViolation(getErrorMessage(error));
    }
  }
}

/** Returns the data of a znode's children, keyed by name. */
export function getChildData(tree: Tree, path: string): Map<string, string> {
  const names = tree.get(path)?.children ?? [];
  return new Map(names.map((name) => [name, tree.get(`${path}/${name}`)?.data ?? ""]));
}
