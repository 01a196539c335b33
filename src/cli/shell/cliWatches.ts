import type { Watch, WatchEvent } from "../../client/watchReader.ts";
import type { CliOutput } from "./cliOutput.ts";
import type { WireClient } from "./wireClient.ts";

/** The kinds of watches that zkCli can set. The first three are one-time watches. */
export type WatchKind = "data" | "exists" | "children" | "persistent" | "recursive";

type EventName = WatchEvent["type"];

const kinds: Readonly<
  Record<WatchKind, { readonly events: readonly EventName[]; readonly removed: string }>
> = {
  data: { events: ["changed", "deleted"], removed: "DataWatchRemoved" },
  exists: { events: ["created", "changed", "deleted"], removed: "DataWatchRemoved" },
  children: { events: ["children", "deleted"], removed: "ChildWatchRemoved" },
  persistent: {
    events: ["created", "changed", "deleted", "children"],
    removed: "PersistentWatchRemoved",
  },
  recursive: { events: ["created", "changed", "deleted"], removed: "PersistentWatchRemoved" },
};

/** The Java client's name and the interactive description for each event type. */
const eventTexts: Readonly<Record<EventName, { readonly java: string; readonly verb: string }>> = {
  created: { java: "NodeCreated", verb: "was created" },
  deleted: { java: "NodeDeleted", verb: "was deleted" },
  changed: { java: "NodeDataChanged", verb: "has new data" },
  children: { java: "NodeChildrenChanged", verb: "has other children" },
  missed: { java: "None", verb: "may have changed while the connection was lost" },
};

/** Returns a human-readable description of an event. */
export function eventSentence({ type, path }: WatchEvent): string {
  return `${path} ${eventTexts[type].verb}`;
}

/** Tracks the user's watches and prints their events. */
export class CliWatches {
  readonly #output: CliOutput;
  readonly #client: () => Promise<WireClient>;
  readonly #open = new Map<
    string,
    { readonly path: string; readonly kind: WatchKind; readonly watch: Watch }
  >();
  /** Whether events are printed. Set by `printwatches`. */
  isPrinting = true;

  constructor(output: CliOutput, client: () => Promise<WireClient>) {
    this.#output = output;
    this.#client = client;
  }

  /**
   * Sets a watch and then runs the read, so that no change is missed. A newly set watch is removed if the
   * read fails.
   */
  async during<Found>(path: string, kind: WatchKind, read: () => Promise<Found>): Promise<Found> {
    const isNew = !this.#open.has(`${kind} ${path}`);
    await this.add(path, kind);
    try {
      return await read();
    } catch (error) {
      if (isNew) this.remove(path, [kind]);
      throw error;
    }
  }

  async add(path: string, kind: WatchKind): Promise<void> {
    const key = `${kind} ${path}`;
    if (this.#open.has(key)) return;
    const watch = (await this.#client()).zk.watch(path, { recursive: kind === "recursive" });
    this.#open.set(key, { path, kind, watch });
    void this.#follow(key, kind, watch);
  }

  /**
   * Removes the watches of the given kinds. Returns the names of the removal events that the Java client
   * would emit.
   */
  remove(path: string, which: readonly WatchKind[]): string[] {
    return which.flatMap((kind) => {
      const found = this.#open.get(`${kind} ${path}`);
      if (found === undefined) return [];
      this.#open.delete(`${kind} ${path}`);
      void found.watch.return();
      return [kinds[kind].removed];
    });
  }

  /** Prints an event in the format of zkCli's watcher. */
  printJava(state: string, type = "None", path = "null", zxid = -1n): void {
    if (this.isPrinting)
      this.#output.line(`\nWATCHER::\n\nWatchedEvent state:${state} type:${type} path:${path} zxid: ${zxid}`);
  }

  async #follow(key: string, kind: WatchKind, watch: Watch): Promise<void> {
    const { events } = kinds[kind];
    const isLasting = kind === "persistent" || kind === "recursive";
    try {
      for await (const event of watch) {
        if (event.type !== "missed" && !events.includes(event.type)) continue;
        this.#print(event);
        if (isLasting || event.type === "missed") continue;
        this.#open.delete(key);
        return;
      }
    } catch {
      // The session has ended, which is reported elsewhere.
      this.#open.delete(key);
    }
  }

  #print(event: WatchEvent): void {
    if (!this.isPrinting) return;
    if (this.#output.isJson) this.#output.show(event, () => "");
    else if (this.#output.isPerson) this.#output.line(`\n${eventSentence(event)}`);
    else this.printJava("SyncConnected", eventTexts[event.type].java, event.path, event.zxid);
  }
}
