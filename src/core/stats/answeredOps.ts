import { OpCodeTable } from "../opCodeTable.ts";
import { SimpleCounter } from "./metric.ts";

/** A request type as reported by `cons` and `mntr`. Several opcodes may share a counter. */
export class AnsweredOp {
  /** Short name of the request type, shown by `cons` as `lop`. */
  readonly lastOp: string;
  readonly counter: SimpleCounter;

  constructor(lastOp: string, counter: SimpleCounter) {
    this.lastOp = lastOp;
    this.counter = counter;
  }
}

/** The request types that a server answers (FinalRequestProcessor). */
export class AnsweredOps {
  /**
   * Represents requests that were rejected before execution, either by throttling or as an error transaction.
   */
  readonly refused = new AnsweredOp("NA", new SimpleCounter("refused"));
  readonly #ops: OpCodeTable<AnsweredOp>;
  readonly #counters = new Map<string, SimpleCounter>();

  constructor() {
    this.#ops = new OpCodeTable(
      ({ lastOp, counter }) =>
        lastOp === null || counter === null ? this.refused : new AnsweredOp(lastOp, this.#counter(counter)),
      this.refused,
    );
  }

  #counter(name: string): SimpleCounter {
    const counter = this.#counters.get(name) ?? new SimpleCounter(`op_count_${name}`);
    this.#counters.set(name, counter);
    return counter;
  }

  /**
   * The counters for all request types, sorted by name, which is the order in which ZooKeeper creates them.
   */
  get counters(): SimpleCounter[] {
    return [...this.#counters.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Total number of executed requests across all types. */
  get total(): number {
    let total = 0;
    for (const counter of this.#counters.values()) total += counter.value;
    return total;
  }

  of(opCode: number): AnsweredOp {
    return this.#ops.get(opCode);
  }
}
