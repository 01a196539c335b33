import { pause } from "../../ensemble/members.ts";
import type { ZnodeDump } from "../../folders/dumpTree.ts";
import { Code, create, type Request } from "../clients/requests.ts";
import { Session, type Door, type Reply, type SessionOptions } from "../clients/session.ts";
import type { Finding, WorkloadName } from "../rowForm.ts";
import { messageOf, orElse, patienceMs } from "../waiting.ts";

/** A client rests up to this long between two steps, so that the servers keep a share of two cores. */
const restMsMax = 40;
/** So many operations count as progress. */
const progressCount = 10;

export type Tree = ReadonlyMap<string, ZnodeDump>;

/** What all workloads share. */
export interface World {
  readonly doors: readonly Door[];
  readonly random: () => number;
  readonly onWritten: () => void;
}

/** One step of a client, which is repeated until the workload stops. */
export type Step = () => Promise<void>;

/**
 * Clients that do one kind of work below a znode of the workload's name, and the checker of their history.
 */
export abstract class Workload {
  abstract readonly name: WorkloadName;
  readonly findings: Finding[] = [];
  /** Operations with a certain outcome. */
  doneCount = 0;
  /** What the checker reads. A failed row keeps it as evidence. */
  abstract readonly history: unknown;
  protected readonly world: World;
  readonly #sessions: Session[] = [];
  #loops: Promise<void>[] = [];
  #isStopping = false;
  #openedCount = 0;

  constructor(world: World) {
    this.world = world;
  }

  /** The znodes that the clients need, with their data. */
  protected abstract znodes(): readonly (readonly [path: string, data: string])[];

  /** Returns the step of each client. */
  protected abstract clients(): readonly Step[];

  /** Holds the history against the tree that the members show at the end. */
  abstract judge(tree: Tree): void;

  /** Returns a function that tells whether the workload has done some work since this call. */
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
    // A member may lag behind. It shows the znodes to a session that has written after them.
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

  /** Reports a fault of member `sid` that Apache ZooKeeper is known to have. */
  protected complainAbout(sid: number, label: string, message: string): void {
    this.findings.push({ column: this.name, message, blame: { sid, label } });
  }

  /** Returns a session that must live until the workload stops. */
  protected session(options: Partial<SessionOptions> = {}): Session {
    const session = this.passingSession(options);
    this.#sessions.push(session);
    return session;
  }

  /** Returns a session whose end is the caller's business. Each one begins at another member. */
  protected passingSession(options: Partial<SessionOptions> = {}): Session {
    const { doors, onWritten } = this.world;
    const first = this.#openedCount++ % doors.length;
    const turned = [...doors.slice(first), ...doors.slice(0, first)];
    return new Session({ doors: turned, onWritten, complain: (text) => this.complain(text), ...options });
  }

  /** Returns the steps of as many clients as there are members, each with a session of its own. */
  protected atEachMember(stepOf: (session: Session, client: number) => Step): Step[] {
    return this.world.doors.map((_, client) => stepOf(this.session(), client));
  }

  /** Asks once. Throws if the answer is an error that a correct server cannot give. */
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

/** The children of a znode with their data. */
export function childrenIn(tree: Tree, path: string): Map<string, string> {
  const names = tree.get(path)?.children ?? [];
  return new Map(names.map((name) => [name, tree.get(`${path}/${name}`)?.data ?? ""]));
}
