import { effect, signal } from "@preact/signals";
import { environment } from "./environment.ts";
import { adminName } from "./feedClient.ts";
import { identityNames, onLogout } from "./session.ts";

interface DraftStoreOptions<Draft, Stored> {
  /** Identifies the drafts in the tab's session storage. */
  readonly name: string;
  /** Returns whether a draft contains text that the user typed. */
  isModified(draft: Draft): boolean;
  /** Converts a draft to a value that JSON can represent. */
  serialize(draft: Draft): Stored;
  deserialize(stored: Stored): Draft;
}

const stores: { readonly modifiedPaths: readonly string[] }[] = [];

/** Returns the paths for which the user has typed text that is not saved. */
export function listUnsavedPaths(): string[] {
  return [...new Set(stores.flatMap(({ modifiedPaths }) => modifiedPaths))];
}

addEventListener("beforeunload", (event) => {
  if (listUnsavedPaths().length > 0) event.preventDefault();
});

/** Whether the page has had an identity since the last logout, which may have revealed a draft. */
let hasHadIdentity = false;
effect(() => {
  if (identityNames.value.length > 0 || adminName.value !== null) hasHadIdentity = true;
});
onLogout(() => (hasHadIdentity = false));

/**
 * Unsaved input by znode path. Drafts survive navigation, and are discarded on logout. They survive a reload
 * only if the page was anonymous, because the next page in this tab may have fewer permissions.
 */
export class DraftStore<Draft, Stored = Draft> {
  readonly #drafts = signal<ReadonlyMap<string, Draft>>(new Map());
  readonly #options: DraftStoreOptions<Draft, Stored>;
  readonly #storageKey: string;

  constructor(options: DraftStoreOptions<Draft, Stored>) {
    this.#options = options;
    // A proxy can serve the consoles of several ensembles from one origin.
    this.#storageKey = `${options.name} ${location.pathname}`;
    this.#restore();
    stores.push(this);
    onLogout(() => (this.#drafts.value = new Map()));
    // A page that returns from the back/forward cache reloads, and must not overwrite a later page's drafts.
    addEventListener("pagehide", () => this.#persist(), { once: true });
  }

  get modifiedPaths(): string[] {
    return this.#listModified().map(([path]) => path);
  }

  get(path: string): Draft | undefined {
    return this.#drafts.value.get(path);
  }

  set(path: string, draft: Draft): void {
    this.#drafts.value = new Map(this.#drafts.peek()).set(path, draft);
  }

  delete(path: string): void {
    const drafts = new Map(this.#drafts.peek());
    if (drafts.delete(path)) this.#drafts.value = drafts;
  }

  #listModified(): [path: string, draft: Draft][] {
    return [...this.#drafts.value].filter(([, draft]) => this.#options.isModified(draft));
  }

  #persist(): void {
    // `zabra console` may read with credentials from its command line.
    if (hasHadIdentity || environment.peek().gateway !== undefined) return;
    const entries = this.#listModified().map(([path, draft]) => [path, this.#options.serialize(draft)]);
    try {
      if (entries.length > 0) sessionStorage.setItem(this.#storageKey, JSON.stringify(entries));
    } catch {
      // The storage is full. The user has confirmed leaving the page with unsaved text.
    }
  }

  #restore(): void {
    const json = sessionStorage.getItem(this.#storageKey) ?? "[]";
    sessionStorage.removeItem(this.#storageKey);
    try {
      const entries: [string, Stored][] = JSON.parse(json);
      this.#drafts.value = new Map(
        entries.map(([path, stored]) => [path, this.#options.deserialize(stored)]),
      );
    } catch {
      // Another release of the console stored the drafts in a different format.
    }
  }
}
