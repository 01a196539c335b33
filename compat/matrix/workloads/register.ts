import { Code, getData, setData, sync, textAt, versionsOf } from "../clients/requests.ts";
import type { Session } from "../clients/session.ts";
import { orElse, patienceMs, until } from "../waiting.ts";
import { checkLinearizable, type RegisterOperation } from "./linearizable.ts";
import { Workload, type Step, type Tree } from "./workload.ts";

const path = "/register";
const waitingReadersCount = 8;

/** Readers that stay connected to one member while it is paused or partitioned. */
export interface WaitingReaders {
  /** Reads from all sessions concurrently. Resolves when each has received a reply or lost its connection. */
  read(): Promise<void>;
}

/**
 * Clients write a single znode, both conditionally and unconditionally, and read it after a sync. The history
 * must be linearizable.
 */
export class Register extends Workload {
  readonly name = "register";
  readonly history: RegisterOperation[] = [];
  readsWithoutSync = false;
  #valuesCount = 0;

  protected znodes(): [string, string][] {
    return [[path, ""]];
  }

  protected clients(): Step[] {
    return this.atEachMember((session) => async () => {
      const version = await this.#read(session);
      await this.#write(session, this.world.random() < 0.5 ? version : -1);
    });
  }

  judge(tree: Tree): void {
    const znode = tree.get(path);
    if (znode === undefined) return this.complain("the register is gone");
    const now = performance.now();
    const last = { value: znode.data, version: znode.stat.version, sentMs: now, answeredMs: now };
    this.history.push({ kind: "read", expected: -1, sid: 0, ...last });
    checkLinearizable(this.history, (message, staleAt) =>
      staleAt === undefined ? this.complain(message) : this.complainAbout(staleAt, "stale", message),
    );
  }

  /** Resolves when a write sent after this call has been acknowledged. */
  async nextWrite(): Promise<void> {
    const now = performance.now();
    await until("the register takes a write", () =>
      this.history.some(({ kind, sentMs }) => kind === "write" && sentMs > now),
    );
  }

  async waitingReaders(sid: number): Promise<WaitingReaders> {
    const doors = this.world.doors.filter((door) => door.sid === sid);
    const sessions = Array.from({ length: waitingReadersCount }, () =>
      this.passingSession({ doors, isPatient: true }),
    );
    await Promise.all(sessions.map((session) => session.insist(sync(path))));
    return {
      read: async () => {
        const reads = sessions.filter(({ isConnected }) => isConnected).map((each) => this.#read(each));
        await orElse(Promise.all(reads), patienceMs, null);
        for (const session of sessions) session.hangUp();
      },
    };
  }

  /** Reads the register and returns its version, or -1 if no reply was received. */
  async #read(session: Session): Promise<number> {
    const requests = this.readsWithoutSync ? [getData(path)] : [sync(path), getData(path)];
    const replies = await Promise.all(requests.map((request) => this.ask(session, request)));
    if (replies.some(({ err }) => err !== Code.ok)) return -1;
    const read = replies[replies.length - 1];
    const { version } = versionsOf(read.body);
    const times = { sentMs: replies[0].sentMs, answeredMs: read.answeredMs };
    this.history.push({
      kind: "read",
      value: textAt(read.body),
      version,
      expected: -1,
      sid: read.sid,
      ...times,
    });
    this.doneCount++;
    return version;
  }

  async #write(session: Session, expected: number): Promise<void> {
    const value = `value ${++this.#valuesCount}`;
    const allowed = expected === -1 ? [] : [Code.badVersion];
    const reply = await this.ask(session, setData(path, value, expected), ...allowed);
    const { err, sid, sentMs, answeredMs } = reply;
    const kind = err === Code.ok ? "write" : err === Code.lost ? "lost" : "refused";
    const version = kind === "write" ? versionsOf(reply.body).version : -1;
    this.history.push({ kind, value, version, expected, sid, sentMs, answeredMs });
    if (kind !== "lost") this.doneCount++;
  }
}
