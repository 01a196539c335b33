import { batch, computed, signal } from "@preact/signals";
import type { Story, StoryTitle } from "./scene.ts";

/** How long a message travels. */
export const travelMs = 1100;
const sceneMsMin = 2600;
const readingMsPerLetter = 42;
/** How long a story that has ended stays, before the next one begins. */
const restMs = 2500;
/** What the page has heard in this time happens now. Later on, a story says when it was. */
const freshMs = 20_000;
/** How long after that a story that was told stays on the stage. */
const staysMs = 60_000;

/** Tells whether a story has to say when it was. */
function isPast(title: StoryTitle): boolean {
  return ageMs(title) > freshMs;
}

function ageMs({ heardMs }: StoryTitle): number {
  return performance.now() - heardMs;
}

/** What is told at the moment. */
export interface Told extends Story {
  readonly title: StoryTitle;
}

/**
 * Plays stories at a speed at which people can read. While it is live, the newest one follows, elections
 * first, and nothing that was over when the page began to look. Nothing interrupts a reader who has chosen a
 * story or steps through it.
 */
export class StoryPlayer {
  readonly told = signal<Told | null>(null);
  /** Which of its scenes is shown, from 0 on. */
  readonly index = signal(0);
  readonly scene = computed(() => this.told.value?.scenes[this.index.value] ?? null);
  /** Whether it goes on by itself. */
  readonly isPlaying = signal(true);
  /** Whether it goes on to what happens next. */
  readonly isLive = signal(true);
  /** Whether the messages of the scene have arrived. */
  readonly hasArrived = signal(true);
  #offered: readonly StoryTitle[] = [];
  #timer: ReturnType<typeof setTimeout> | undefined;
  #arrival: ReturnType<typeof setTimeout> | undefined;
  /** Whether the present story was there before the view. */
  #isFirst = false;
  /** Whether the reader has asked for the present story. */
  #isChosen = false;
  /** Whether the present scene has been shown for its whole time. */
  #isRead = true;
  readonly #isStill: () => boolean;

  /** `isStill` tells whether nothing may move. */
  constructor(isStill: () => boolean) {
    this.#isStill = isStill;
  }

  /** Takes what can be told, oldest first. What is told at the moment may have grown. */
  offer(titles: readonly StoryTitle[]): void {
    this.#offered = titles;
    const told = this.told.peek();
    const same = told?.isOpen === true ? titles.find(({ key }) => key === told.title.key) : undefined;
    if (same !== undefined) this.told.value = { ...same.tell(), title: same };
    this.#forgetPast();
    const next = this.#next();
    if (this.isPlaying.peek() && this.isLive.peek() && next !== undefined && this.#givesWayTo(next))
      this.#begin(next);
    else if (this.#isRead) this.#goOn();
  }

  /** While it is live, a story that has ended long ago makes room for how things are. */
  #forgetPast(): void {
    const told = this.told.peek();
    if (told === null || told.isOpen || !this.isLive.peek() || !this.isPlaying.peek()) return;
    if (this.#isRead && ageMs(told.title) > staysMs) this.#forget();
  }

  #forget(): void {
    this.close();
    this.#isRead = true;
    batch(() => {
      this.told.value = null;
      this.index.value = 0;
    });
  }

  #givesWayTo({ kind }: StoryTitle): boolean {
    if (this.#isChosen && !this.#isRead) return false;
    const told = this.told.peek()?.title;
    if (told === undefined) return true;
    return (kind === "election" && told.kind !== "election") || (kind !== "session" && this.#isFirst);
  }

  /** Tells one story to its end. After it comes what happens then, unless the story is an old one. */
  choose(title: StoryTitle): void {
    this.isLive.value = !isPast(title);
    this.isPlaying.value = true;
    this.#begin(title);
    this.#isChosen = true;
  }

  /** Goes to a scene and waits there. */
  stepTo(index: number): void {
    if (this.told.peek()?.scenes[index] === undefined) return;
    this.isPlaying.value = false;
    this.isLive.value = false;
    this.#show(index);
  }

  /** Waits, or goes on. A story at its end begins again. */
  toggle(): void {
    this.isPlaying.value = !this.isPlaying.peek();
    if (!this.isPlaying.peek()) return;
    if (this.#isAtEnd && !this.isLive.peek()) this.#show(0);
    else if (this.#isRead) this.#goOn();
  }

  /** Goes to what happens now, and to what happens next from then on. */
  followLive(): void {
    this.isLive.value = true;
    this.isPlaying.value = true;
    const newest = this.#next();
    if (newest !== undefined) return this.#begin(newest);
    const told = this.told.peek();
    if (told !== null && !told.isOpen && isPast(told.title)) this.#forget();
    else if (this.#isRead) this.#goOn();
  }

  /** Stops all timers. */
  close(): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#arrival);
  }

  get #isAtEnd(): boolean {
    return this.told.peek()?.scenes[this.index.peek() + 1] === undefined;
  }

  #begin(title: StoryTitle): void {
    this.#isFirst = this.told.peek() === null;
    this.#isChosen = false;
    this.told.value = { ...title.tell(), title };
    this.#show(0);
  }

  #show(index: number): void {
    this.close();
    const scene = this.told.peek()?.scenes[index];
    if (scene === undefined) return;
    const moves = scene.messages.length > 0 && !this.#isStill();
    batch(() => {
      this.index.value = index;
      this.hasArrived.value = !moves;
    });
    if (moves) this.#arrival = setTimeout(() => (this.hasArrived.value = true), travelMs);
    const readMs =
      Math.max(sceneMsMin, scene.sentence.length * readingMsPerLetter) + (this.#isAtEnd ? restMs : 0);
    this.#isRead = false;
    this.#timer = setTimeout(() => {
      this.#isRead = true;
      this.#goOn();
    }, readMs);
  }

  #goOn(): void {
    if (!this.isPlaying.peek()) return;
    if (!this.#isAtEnd) return this.#show(this.index.peek() + 1);
    if (!this.isLive.peek() || this.told.peek()?.isOpen) return;
    const next = this.#next();
    if (next !== undefined) this.#begin(next);
  }

  /** An election is rare, so it comes first. A change of a znode says more than the begin of a session. */
  #next(): StoryTitle | undefined {
    const present = this.told.peek()?.title;
    if (present === undefined) {
      const now = this.#offered.filter((title) => !isPast(title));
      return now.findLast(({ kind }) => kind !== "session") ?? now.at(-1);
    }
    // The order in which the page has heard of them holds, whatever the clocks of the servers say.
    const later = this.#offered.filter(
      ({ heardMs, at }) => heardMs > present.heardMs || (heardMs === present.heardMs && at > present.at),
    );
    for (const kind of ["election", "write"]) {
      const found = later.findLast((title) => title.kind === kind);
      if (found !== undefined) return found;
    }
    return later.at(-1);
  }
}
