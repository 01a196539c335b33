import { ErrorCode } from "../../../../protocol/errors.ts";
import { CreateMode } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { openAcl } from "../../../support/coreClient.ts";
import type { Reply } from "../../../support/coreFrames.ts";
import type { Request } from "../clients/clientFrames.ts";
import { dataOf } from "../numberData.ts";
import { ask, pause, Refusal, type Part, type Steps, type User, type Workload } from "./workload.ts";

/** A client that sends workload requests. */
export interface Sender extends User {
  /**
   * `onReply` receives null if a server limit rejected the request. It is not called if the connection is
   * lost.
   */
  send(request: Request, onReply: (reply: Reply | null) => void): void;
  violated(text: string): void;
}

interface Share {
  readonly workload: Workload;
  readonly part: Part;
  hasZnodes: boolean;
  /** The round in progress, or null between rounds. */
  steps: Steps | null;
  isWaiting: boolean;
}

/** Drives one client through the rounds of each workload in a run. */
export class UserWorkloads {
  readonly #sender: Sender;
  readonly #shares: readonly Share[];

  constructor(sender: Sender, workloads: readonly Workload[]) {
    this.#sender = sender;
    this.#shares = workloads.map((workload) => {
      return { workload, part: workload.join(sender), hasZnodes: false, steps: null, isWaiting: false };
    });
  }

  /** Advances a randomly chosen workload. Returns whether a request was sent. */
  ask(): boolean {
    const share = this.#shares.at(this.#sender.random.below(this.#shares.length));
    if (share === undefined || share.isWaiting) return false;
    const steps = (share.steps ??= share.hasZnodes ? share.part.round() : createZnodes(share));
    share.isWaiting = true;
    this.#goOn(steps, null, (isOver) => {
      share.isWaiting = false;
      if (isOver) share.steps = null;
    });
    return share.isWaiting;
  }

  #goOn(steps: Steps, reply: Reply | null, stopped: (isOver: boolean) => void): void {
    try {
      const next = reply === null ? steps.next() : steps.next(reply);
      if (next.done === true || next.value === null) return stopped(next.done === true);
      for (const request of next.value.pipelined ?? []) this.#sender.send(request, () => undefined);
      this.#sender.send(next.value, (answer) =>
        answer === null ? stopped(true) : this.#goOn(steps, answer, stopped),
      );
      next.value.whenSent?.();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      this.#sender.violated(`${this.#sender.name}: ${error.message}`);
    }
  }

  /** Called on a new connection. A paused round resumes unless its session has ended. */
  connected(isSameSession: boolean): void {
    for (const share of this.#shares) {
      if (share.isWaiting || !isSameSession) share.steps = null;
      share.isWaiting = false;
      share.part.connected?.();
    }
  }
}

function* createZnodes(share: Share): Steps {
  for (const { path, value = 0, acl = openAcl } of share.workload.znodes) {
    const flags = CreateMode.PERSISTENT;
    yield* ask(OpCode.create, { path, data: dataOf(value), acl, flags }, ErrorCode.NODEEXISTS);
    yield* pause();
  }
  share.hasZnodes = true;
}
