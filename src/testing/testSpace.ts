import { sharedBySpaces } from "./cluster/faultForm.ts";
import { TestActs, type ActParts } from "./testActs.ts";

/** @internal The components of a space. */
export interface SpaceParts {
  readonly id: string;
  readonly root: string;
  readonly connectString: string;
  readonly control: string;
  /** Throws if the space has been removed. */
  readonly acts: () => ActParts;
  readonly remove: () => Promise<void>;
}

/**
 * An isolated part of a test server, for tests that run concurrently. A space consists of a root znode and
 * the clients that use its `connectString`. Its operations affect only those clients and znodes, and use
 * paths relative to the root, as the clients do.
 */
export class TestSpace extends TestActs {
  /** Unique ID of the space. IDs are never reused, but roots may be. */
  readonly id: string;
  /**
   * The connect string for clients, with the space's dedicated ports and its chroot, such as
   * 127.0.0.1:40003/space-1.
   */
  readonly connectString: string;
  /**
   * The absolute path of the space's root znode, such as /space-1. A client without chroot support must
   * prefix its paths with it.
   */
  readonly root: string;
  /** Base URL of this space's operations in the HTTP control API. */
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

  /**
   * Resets the space for the next test by clearing its faults and deleting its znodes. Its clients stay
   * connected.
   */
  async reset(): Promise<void> {
    const { faults, tree } = this.#parts.acts();
    await faults.liftAll();
    await tree.reset();
  }

  /** @internal Recreates the root znode if it was deleted. */
  async keepRoot(): Promise<void> {
    await this.#parts.acts().tree.createRoot();
  }

  /** Always rejects, because all spaces share the server's clock. */
  async advance(_ms: number): Promise<never> {
    throw sharedBySpaces("advance moves the clock");
  }

  /** Always throws, because stopping, pausing or isolating a server would affect all spaces. */
  server(_id: number): never {
    throw sharedBySpaces("this call is about the servers");
  }

  /**
   * Closes the space's ports, ends its sessions and deletes its root znode. Safe to call more than once, or
   * after `stop`.
   */
  remove(): Promise<void> {
    return this.#parts.remove();
  }

  /** Supports `await using space = await server.space()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.remove();
  }
}
