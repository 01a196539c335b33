import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { ZooKeeper } from "../../../client/browser/browserClient.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { getChildPath } from "../../../util/znodePaths.ts";
import { formatPath } from "../format.ts";
import { focusCurrentRow, navigateToZnode, toSegments } from "../router.ts";
import { connectionStatus, zk } from "../session.ts";
import { watchZnode } from "../znodeWatch.ts";
import { findLowerBound } from "./model.ts";

/** Maximum number of completions to display. */
const maxCompletions = 12;

/**
 * Returns completions from a sorted list of names: prefix matches first, then case-insensitive substring
 * matches.
 */
function findCompletions(names: readonly string[], text: string): string[] {
  const completions: string[] = [];
  for (
    let index = findLowerBound(names, text);
    completions.length < maxCompletions && names[index]?.startsWith(text);
    index++
  )
    completions.push(names[index]);
  const lowerText = text.toLowerCase();
  for (const name of names) {
    if (completions.length >= maxCompletions) break;
    if (!name.startsWith(text) && name.toLowerCase().includes(lowerText)) completions.push(name);
  }
  return completions;
}

/** Minimum time to cache child names, because a busy parent znode can change faster than the user types. */
const minCacheAgeMs = 2000;

/**
 * Caches the child names of `path` for autocompletion. The names are reloaded only after a watch event or a
 * failed read.
 */
function createChildNameCache(zk: ZooKeeper, path: string) {
  let cachedNames: Promise<readonly string[]> | null = null;
  let loadedAtMs = 0;
  let isStale = false;
  /** Resolves with the sorted names, or with an empty list if the znode cannot be read. */
  const read = (): Promise<readonly string[]> => {
    if (cachedNames !== null && !(isStale && performance.now() - loadedAtMs > minCacheAgeMs))
      return cachedNames;
    isStale = false;
    loadedAtMs = performance.now();
    return (cachedNames = zk.children(path).catch(() => {
      // Retry later, because the znode may be created or become readable.
      isStale = true;
      return [];
    }));
  };
  return { zk, path, read, close: watchZnode(zk, path, () => (isStale = true)) };
}

const listboxId = "path-completions";

/**
 * A path input with autocompletion for the next segment. The arrow keys highlight a suggestion, Tab accepts
 * it, and Enter or a click navigates to it (ARIA Authoring Practices, Editable Combobox).
 */
export function PathSearch(): JSX.Element {
  const inputText = useSignal("");
  const activeIndex = useSignal(-1);
  const suggestions = useSignal<{ parent: string; names: readonly string[] } | null>(null);
  const error = useSignal("");
  const inputRef = useRef<HTMLInputElement>(null);
  const cacheRef = useRef<ReturnType<typeof createChildNameCache>>(null);
  useSlashShortcut(inputRef);
  const closeCache = (): void => {
    cacheRef.current?.close();
    cacheRef.current = null;
  };
  useEffect(() => closeCache, []);

  const updateSuggestions = async (input: string): Promise<void> => {
    inputText.value = input;
    activeIndex.value = -1;
    error.value = "";
    const { parent, prefix } = splitInput(input);
    if (input === "" || zk.value === null) return void (suggestions.value = null);
    if (cacheRef.current?.zk !== zk.value || cacheRef.current.path !== parent) {
      closeCache();
      cacheRef.current = createChildNameCache(zk.value, parent);
    }
    const names = await cacheRef.current.read();
    if (inputText.value === input) suggestions.value = { parent, names: findCompletions(names, prefix) };
  };
  const openPath = async (path: string): Promise<void> => {
    const reason = await checkPathExists(path);
    if (reason !== null) return void (error.value = reason);
    inputText.value = "";
    suggestions.value = null;
    navigateToZnode(path);
    focusCurrentRow();
  };
  const { names, parent } = suggestions.value ?? { names: [], parent: "/" };
  const getSuggestionPath = (index: number): string =>
    index in names ? getChildPath(parent, names[index]) : normalizeInput(inputText.value);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
    const count = names.length;
    if (event.key === "ArrowDown" && count > 0) activeIndex.value = (activeIndex.value + 1) % count;
    else if (event.key === "ArrowUp" && count > 0)
      activeIndex.value = (activeIndex.value <= 0 ? count : activeIndex.value) - 1;
    else if (event.key === "Tab" && !event.shiftKey && count > 0)
      void updateSuggestions(`${getSuggestionPath(Math.max(0, activeIndex.value))}/`);
    else if (event.key === "Enter" && inputText.value !== "")
      void openPath(getSuggestionPath(activeIndex.value));
    else if (event.key === "Escape" && inputText.value === "") focusCurrentRow();
    else if (event.key === "Escape") void updateSuggestions("");
    else return;
    event.preventDefault();
  };

  return (
    <div class="tree-search">
      <input
        ref={inputRef}
        type="text"
        role="combobox"
        aria-label="Path"
        aria-expanded={names.length > 0}
        aria-controls={listboxId}
        aria-autocomplete="list"
        aria-activedescendant={activeIndex.value === -1 ? undefined : `${listboxId}-${activeIndex.value}`}
        placeholder="Go to path"
        autocomplete="off"
        spellcheck={false}
        value={inputText.value}
        onInput={(event) => void updateSuggestions(event.currentTarget.value)}
        onKeyDown={onKeyDown}
        onBlur={() => {
          suggestions.value = null;
          closeCache();
        }}
      />
      {inputText.value === "" && <kbd aria-hidden="true">/</kbd>}
      <div id={listboxId} role="listbox" aria-label="Matching znodes" hidden={names.length === 0}>
        {names.map((name, i) => (
          <div
            key={name}
            id={`${listboxId}-${i}`}
            role="option"
            aria-selected={i === activeIndex.value}
            onMouseDown={(event) => {
              event.preventDefault();
              void openPath(getSuggestionPath(i));
            }}
          >
            {parent !== "/" && <span>{formatPath(parent)}</span>}/{formatPath(name)}
          </div>
        ))}
      </div>
      <p role="alert" class={error.value === "" ? "unseen" : "note bad"}>
        {error.value}
      </p>
    </div>
  );
}

/** Focuses the path input when the user presses `/` outside a form field. */
function useSlashShortcut(inputRef: { readonly current: HTMLInputElement | null }): void {
  useEffect(() => {
    const onKeyDown = (event: KeyboardEvent): void => {
      if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey) return;
      if (event.isComposing || document.querySelector("dialog[open]") !== null) return;
      if (event.target instanceof Element && event.target.matches(":read-write, select")) return;
      event.preventDefault();
      inputRef.current?.focus();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
}

/** Returns the reason that a path cannot be opened, or null if the znode exists. */
async function checkPathExists(path: string): Promise<string | null> {
  // Fail immediately while disconnected, because the request would block until the session reconnects.
  if (zk.value === null || connectionStatus.value.state === "lost")
    return `Cannot look up ${formatPath(path)}: not connected to the server`;
  try {
    const stat = await zk.value.exists(path);
    return stat === null ? `${formatPath(path)} does not exist` : null;
  } catch (error) {
    return getErrorMessage(error);
  }
}

function normalizeInput(input: string): string {
  return `/${toSegments(input).join("/")}`;
}

/** Splits the input into the parent path and the prefix of a child name. */
function splitInput(input: string): { readonly parent: string; readonly prefix: string } {
  const slashIndex = input.lastIndexOf("/");
  return { parent: normalizeInput(input.slice(0, slashIndex + 1)), prefix: input.slice(slashIndex + 1) };
}
