import { sharedBySpaces } from "./engine/faultForm.ts";
import { TestActs, type ActParts } from "./testActs.ts";

/** @internal What a space is made of. */
export interface SpaceParts {
  readonly id: string;
  readonly root: string;
  readonly connectString: string;
  readonly control: string;
  /** Throws once the space is removed. */
  readonly acts: () => ActParts;
  readonly remove: () => Promise<void>;
}

/**
 * A part of a test server for tests that run beside others: a root znode, and the clients that use its
 * `connectString`. Each act concerns these alone, and has the paths that these clients see.
 */
export class TestSpace extends TestActs {
  /** No later space has it. The root may be given again. */
  readonly id: string;
  /** For clients: ports of its own and its root, such as 127.0.0.1:40003/space-1. */
  readonly connectString: string;
  /** Its root on the whole server, such as /space-1. A client without chroots puts it before its paths. */
  readonly root: string;
  /** URL below which the control over HTTP has its acts. */
  readonly control: string;
  readonly #parts: SpaceParts;

  /** @internal */
  constructor(parts: SpaceParts) {
    super(parts.acts);
    this.#parts = parts;
    this.id = parts.id;
    this.connectString = parts.connectString;
    this.root = parts.root;
    this.control = parts.control;
  }

  /** Makes room for the next test: lifts its faults and deletes its znodes. Its clients stay connected. */
  async reset(): Promise<void> {
    const { faults, tree } = this.#parts.acts();
    await faults.liftAll();
    await tree.reset();
  }

  /** @internal Creates its root again if it is gone. */
  async keepRoot(): Promise<void> {
    await this.#parts.acts().tree.createRoot();
  }

  /** Always rejects: the clock is that of the whole server. */
  async advance(_ms: number): Promise<never> {
    throw sharedBySpaces("advance moves the clock");
  }

  /** Always throws: a space cannot stop, pause or isolate a server for itself alone. */
  server(_id: number): never {
    throw sharedBySpaces("this call is about the servers");
  }

  /** Closes its ports, ends its sessions and deletes its root. May be called again, or after `stop`. */
  remove(): Promise<void> {
    return this.#parts.remove();
  }

  /** For `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}
