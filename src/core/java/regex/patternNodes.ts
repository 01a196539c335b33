import type { CharTest } from "./charTests.ts";

/**
 * The state of a match attempt. `groups` holds the start and end offsets of each group, or -1. Group 0 is the
 * entire match.
 */
export interface Attempt {
  readonly text: string;
  readonly groups: number[];
}

/** The continuation to call after part of the pattern has matched up to `at`. */
export type Next = (at: number) => boolean;

/** A pattern node. Tries each way to match from `at`, in Java's order, until `next` returns true. */
export type Node = (attempt: Attempt, at: number, next: Next) => boolean;

/**
 * The quantifier mode: match as often as possible, as rarely as possible, or as often as possible without
 * backtracking.
 */
export type Greed = "greedy" | "reluctant" | "possessive";

export interface Repetition {
  readonly least: number;
  readonly most: number;
  readonly greed: Greed;
}

export function character(test: CharTest): Node {
  return ({ text }, at, next) => {
    const code = text.codePointAt(at);
    return code !== undefined && test(code) && next(at + lengthOf(code));
  };
}

export function sequence(nodes: readonly Node[]): Node {
  return (attempt, start, next) => {
    const go = (index: number, at: number): boolean =>
      index === nodes.length ? next(at) : nodes[index](attempt, at, (end) => go(index + 1, end));
    return go(0, start);
  };
}

export function oneOf(nodes: readonly Node[]): Node {
  return (attempt, at, next) => nodes.some((node) => node(attempt, at, next));
}

/** Captures the range that a group matched. */
export function group(number: number, body: Node): Node {
  return (attempt, start, next) =>
    body(attempt, start, (end) => {
      const { groups } = attempt;
      const [oldStart, oldEnd] = groups.slice(2 * number, 2 * number + 2);
      groups[2 * number] = start;
      groups[2 * number + 1] = end;
      if (next(end)) return true;
      groups[2 * number] = oldStart;
      groups[2 * number + 1] = oldEnd;
      return false;
    });
}

/** A backreference. Matches the text that a group captured, and fails if the group has not matched. */
export function reference(number: number, isSame: (one: string, other: string) => boolean): Node {
  return ({ text, groups }, at, next) => {
    const [start = -1, end = -1] = groups.slice(2 * number, 2 * number + 2);
    const length = end - start;
    return start >= 0 && isSame(text.slice(start, end), text.slice(at, at + length)) && next(at + length);
  };
}

/** A zero-width assertion, such as the end of the input. */
export function place(isThere: (text: string, at: number) => boolean): Node {
  return ({ text }, at, next) => isThere(text, at) && next(at);
}

/** An atomic group. Once it has matched, the matcher never backtracks into it. */
export function atomic(body: Node): Node {
  return (attempt, at, next) => {
    const end = endOf(body, attempt, at);
    return end >= 0 && next(end);
  };
}

export function lookAhead(body: Node, isWanted: boolean): Node {
  return (attempt, at, next) => endOf(body, attempt, at) >= 0 === isWanted && next(at);
}

export function lookBehind(body: Node, isWanted: boolean): Node {
  return (attempt, at, next) => {
    let start = at;
    while (start >= 0 && !body(attempt, start, (end) => end === at)) start--;
    return start >= 0 === isWanted && next(at);
  };
}

export function repeated(body: Node, { least, most, greed }: Repetition): Node {
  if (greed === "possessive") return possessive(body, least, most);
  return (attempt, first, next) => {
    const go = (count: number, from: number, at: number): boolean => {
      // An iteration that consumed no input could repeat forever.
      if (count > 0 && at === from) return next(at);
      const again = (): boolean => body(attempt, at, (end) => go(count + 1, at, end));
      if (count < least) return again();
      if (greed === "reluctant") return next(at) || (count < most && again());
      return (count < most && again()) || next(at);
    };
    return go(0, first, first);
  };
}

/** Like `repeated` for a single character, but iterative, so that long input does not overflow the stack. */
export function repeatedCharacter(test: CharTest, { least, most, greed }: Repetition): Node {
  return ({ text }, first, next) => {
    const ends = [first];
    const takesOne = (): boolean => {
      const at = ends[ends.length - 1];
      const code = ends.length > most ? undefined : text.codePointAt(at);
      if (code === undefined || !test(code)) return false;
      ends.push(at + lengthOf(code));
      return true;
    };
    while ((greed !== "reluctant" || ends.length <= least) && takesOne());
    if (ends.length <= least) return false;
    if (greed === "possessive") return next(ends[ends.length - 1]);
    if (greed === "greedy") return ends.slice(least).reverse().some(next);
    while (!next(ends[ends.length - 1])) if (!takesOne()) return false;
    return true;
  };
}

function possessive(body: Node, least: number, most: number): Node {
  return (attempt, first, next) => {
    let at = first;
    for (let count = 0; count < most; count++) {
      const end = endOf(body, attempt, at);
      if (end < 0 && count < least) return false;
      if (end < 0 || (end === at && count >= least)) break;
      at = end;
    }
    return next(at);
  };
}

/** Returns the end offset of a node's first match, or -1. */
function endOf(body: Node, attempt: Attempt, at: number): number {
  let found = -1;
  body(attempt, at, (end) => {
    found = end;
    return true;
  });
  return found;
}

function lengthOf(code: number): number {
  return code > 0xffff ? 2 : 1;
}
