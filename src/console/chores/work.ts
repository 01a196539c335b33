import { effect } from "@preact/signals";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { AnyCall, AskedType, RecordOf, ReplyOf } from "../../client/call.ts";
import { sessionOf } from "../../client/zooKeeper.ts";
import { UnimplementedError } from "../../client/browser/browserClient.ts";
import { unless } from "../../client/unless.ts";
import { connection, zk } from "../pageSession.ts";

/** Ends a piece of work that can go on later: the reader has stopped it, or the connection is lost. */
export class Halt extends Error {}

/** Time after which the page has its turn. */
const sliceMs = 30;
/** Requests that are on their way at the same time. */
export const lanes = 100;

const isUp = (state?: string): boolean => state === "connected" || state === "read-only";

/** One run of a chore: it asks the server, says how far it is, and can be stopped. */
export class Work {
  /** How far it is, in words. */
  said = "";
  /** How far it is, from 0 to 1, if anybody knows. */
  share: number | undefined;
  readonly #open = new Set<AnyCall>();
  #halt: Halt | null = null;
  #sinceMs = performance.now();

  /** Runs a job as soon as the page is connected, and halts it if the connection is lost. */
  async run<T>(job: () => Promise<T>): Promise<T> {
    // The note about the connection may be a moment behind the session.
    while (!isUp(connection.value.state) || !isUp(zk.value?.session.state)) {
      this.said = "Waiting for the connection…";
      await new Promise((resolve) => setTimeout(resolve, sliceMs));
      this.said = "";
      this.check();
    }
    // A request that waits for a connection must not be sent when nobody looks any more.
    const end = effect(() => {
      if (!isUp(connection.value.state)) this.#cut("The connection is lost", () => true);
    });
    try {
      return await job();
    } finally {
      end();
      // After a failure, other reads may still be on their way.
      this.stop();
    }
  }

  /** Sends nothing more. Writes that are on their way get their answers. */
  stop(): void {
    this.#cut("Stopped", ({ isRepeatable }) => isRepeatable);
  }

  #cut(why: string, fails: (call: AnyCall) => boolean): void {
    this.#halt = new Halt(why);
    for (const call of this.#open) if (fails(call)) call.fail(this.#halt);
  }

  /** Throws a `Halt` if the work has to end. */
  check(): void {
    if (this.#halt !== null) throw this.#halt;
  }

  /** Sends a request as it is: the methods of the client take no data for empty data. */
  async ask<Type extends AskedType>(
    type: Type,
    path: string,
    record: RecordOf<Type>,
  ): Promise<ReplyOf<Type>> {
    this.check();
    if (zk.value === null) throw new Halt("There is no session");
    const call = sessionOf(zk.value).ask(type, path, record);
    this.#open.add(call);
    try {
      return (await call.answer).body;
    } finally {
      this.#open.delete(call);
    }
  }

  /** Sends one of the reads that take a path alone. */
  read<Type extends Read>(type: Type, path: string): Promise<ReplyOf<Type>> {
    return this.ask(type, path, { path, watch: false } as RecordOf<Type>);
  }

  /** Resolves with the identities of the session, or with none if the server is too old to tell. */
  async identities(): Promise<{ scheme: string; id: string }[]> {
    const answer = await this.ask(OpCode.whoAmI, "", {}).catch(unless(UnimplementedError, null));
    return (answer?.clientInfo ?? []).map((each) => ({ scheme: each.authScheme ?? "", id: each.user ?? "" }));
  }

  /** Collects what takes long to make, and lets the page have its turns meanwhile. */
  async gather<T>(items: Iterable<T>): Promise<T[]> {
    const all: T[] = [];
    for (const item of items) {
      all.push(item);
      if (performance.now() - this.#sinceMs < sliceMs) continue;
      await new Promise((resolve) => setTimeout(resolve));
      this.check();
      this.#sinceMs = performance.now();
    }
    return all;
  }

  /** Runs a job for each item, some of them at the same time. The list may grow meanwhile. */
  async each<T>(items: readonly T[], run: (item: T) => Promise<void>): Promise<void> {
    for (let at = 0; at < items.length;) {
      const some = items.slice(at, at + lanes);
      at += some.length;
      await Promise.all(some.map(run));
    }
  }
}

type Read = (typeof OpCode)["exists" | "getData" | "getACL" | "getChildren2" | "sync"];
