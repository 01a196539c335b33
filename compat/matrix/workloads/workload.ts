import { pause } from "../../ensemble/members.ts";
import type { ZnodeDump } from "../../folders/dumpTree.ts";
import { Code, create, type Request } from "../clients/requests.ts";
import { Session, type Door, type Reply, type SessionOptions } from "../clients/session.ts";
import type { Finding, WorkloadName } from "../rowForm.ts";
import { messageOf, orElse, patienceMs } from "../waiting.ts";

/** Maximum pause between a client's steps, which leaves CPU time for the servers on a two-core machine. */
const restMsMax = 40;
/** Number of completed operations that counts as progress. */
const progressCount = 10;

export type Tree = ReadonlyMap<string, ZnodeDump>;

/** Context shared by all workloads. */
export interface World {
  readonly doors: readonly Door[];
  readonly random: () => number;
  readonly onWritten: () => void;
}

/** One step of a client, which is repeated until the workload stops. */
export type Step = () => Promise<void>;

/**
 * A set of clients that run one type of operation under a znode named after the workload, plus the checker
 * for their history.
 */
export abstract class Workload {
  abstract readonly name: WorkloadName;
  readonly findings: Finding[] = [];
  /** Number of operations with a definite outcome. */
  doneCount = 0;
  /** Input to the checker. It is saved for debugging if the row fails. */
  abstract readonly history: unknown;
  protected readonly world: World;
  readonly #sessions: Session[] = [];
  #loops: Promise<void>[] = [];
  #isStopping = false;
  #openedCount = 0;

  constructor(world: World) {
    this.world = world;
  }

  /** Returns the znodes that the clients need, with their initial data. */
  protected abstract znodes(): readonly (readonly [path: string, data: string])[];

  /** Returns one step function per client. */
  protected abstract clients(): readonly Step[];

  /** Checks the history against the members' final tree. */
  abstract judge(tree: Tree): void;

  /** Returns a function that checks whether the workload has made progress since this call. */
  watchProgress(): () => boolean {
    const goal = this.doneCount + progressCount;
    return () => this.doneCount >= goal;
  }

  protected get isRunning(): boolean {
    return !this.#isStopping && this.findings.length === 0;
  }

  async start(): Promise<void> {
    const session = this.session();
    for (const [path, data] of this.znodes())
      this.expect(await session.insist(create(path, data)), Code.nodeExists);
    const steps = this.clients();
    // A member may lag behind. Writing once from each session guarantees that the session sees the initial
    // znodes.
    await Promise.all(this.#sessions.map((each) => each.insist(create(`/${this.name}`))));
    this.#loops = steps.map((step) => this.#repeat(step));
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    const stopped = Promise.all(this.#loops).then(() =>
      Promise.all(this.#sessions.map((session) => session.close())),
    );
    if ((await orElse(stopped, patienceMs, null)) === null) this.complain("a client does not come to an end");
  }

  protected complain(message: string): void {
    this.findings.push({ column: this.name, message });
  }

  /** Reports a violation by member `sid`, of a type that is a known issue in Apache ZooKeeper. */
  protected complainAbout(sid: number, label: string, message: string): void {
    this.findings.push({ column: this.name, message, blame: { sid, label } });
  }

  /** Creates a session that must stay alive until the workload stops. */
  protected session(options: Partial<SessionOptions> = {}): Session {
    const session = this.passingSession(options);
    this.#sessions.push(session);
    return session;
  }

  /**
   * Creates a session that the caller is responsible for ending. Successive sessions start on different
   * members.
   */
  protected passingSession(options: Partial<SessionOptions> = {}): Session {
    const { doors, onWritten } = this.world;
    const first = this.#openedCount++ % doors.length;
    const turned = [...doors.slice(first), ...doors.slice(0, first)];
    return new Session({ doors: turned, onWritten, complain: (text) => this.complain(text), ...options });
  }

  /** Creates one client per member, each with its own session, and returns their step functions. */
  protected atEachMember(stepOf: (session: Session, client: number) => Step): Step[] {
    return this.world.doors.map((_, client) => stepOf(this.session(), client));
  }

  /**
   * Sends a request without retrying. Throws if the reply has an error that a correct server would never
   * return.
   */
  protected async ask(session: Session, request: Request, ...allowed: number[]): Promise<Reply> {
    return this.expect(await session.ask(request), ...allowed);
  }

  protected expect(reply: Reply, ...allowed: number[]): Reply {
    if ([Code.ok, Code.lost, ...allowed].includes(reply.err)) return reply;
    throw new Error(`server ${reply.sid} answers with error ${reply.err}`);
  }

  async #repeat(step: Step): Promise<void> {
    try {
      while (this.isRunning) {
        await step();
        if (this.#sessions.some(({ isOver }) => isOver))
          this.complain("a session has expired before its time");
        await pause(this.world.random() * restMsMax);
      }
    } catch (error) {
      this.complain(messageOf(error));
    }
  }
}

/** Returns the data of a znode's children, keyed by name. */
export function childrenIn(tree: Tree, path: string): Map<string, string> {
  const names = tree.get(path)?.children ?? [];
  return new Map(names.map((name) => [name, tree.get(`${path}/${name}`)?.data ?? ""]));
}
