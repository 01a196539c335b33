import { batch, computed, signal } from "@preact/signals";
import type { Animation, AnimationEntry } from "./animations.ts";

/** Duration of a message's animation from one member to another. */
export const messageTravelMs = 1100;
const minFrameDurationMs = 2600;
const captionMsPerChar = 42;
/** Pause after the last frame of an animation, before the next animation starts. */
const endPauseMs = 2500;
/** Events received within this window count as live. Older events are historical. */
const liveWindowMs = 20_000;
/** Age after which a finished animation is removed from the diagram. */
const retentionMs = 60_000;

/** Returns whether an event is too old to count as live. */
function isHistorical(entry: AnimationEntry): boolean {
  return getAgeMs(entry) > liveWindowMs;
}

function getAgeMs({ receivedMs }: AnimationEntry): number {
  return performance.now() - receivedMs;
}

/** The animation that is currently loaded. */
export interface LoadedAnimation extends Animation {
  readonly entry: AnimationEntry;
}

/**
 * Plays write and election animations in slow motion. In live mode, the player advances to the newest event,
 * prefers elections, and skips events that ended before the console was opened. It never interrupts an
 * animation that the user has selected or is stepping through.
 */
export class AnimationPlayer {
  readonly animation = signal<LoadedAnimation | null>(null);
  /** Zero-based index of the current frame. */
  readonly frameIndex = signal(0);
  readonly frame = computed(() => this.animation.value?.frames[this.frameIndex.value] ?? null);
  /** Whether frames advance automatically. */
  readonly isPlaying = signal(true);
  /** Whether the player advances to new events automatically. */
  readonly isLive = signal(true);
  /** Whether the messages of the current frame have arrived. */
  readonly haveMessagesArrived = signal(true);
  #entries: readonly AnimationEntry[] = [];
  #frameTimer: ReturnType<typeof setTimeout> | undefined;
  #arrivalTimer: ReturnType<typeof setTimeout> | undefined;
  /**
   * Whether the current animation is the first one played, in which case its event may have occurred before
   * the view was opened.
   */
  #isInitialAnimation = false;
  /** Whether the user selected the current animation. */
  #isUserSelected = false;
  /** Whether the current frame has been displayed for its full duration. */
  #isFrameDone = true;
  readonly #prefersReducedMotion: () => boolean;

  /** @param prefersReducedMotion Returns whether the user prefers reduced motion. */
  constructor(prefersReducedMotion: () => boolean) {
    this.#prefersReducedMotion = prefersReducedMotion;
  }

  /**
   * Updates the available animations, oldest first. Rebuilds the current animation if it is still in
   * progress, because it may have new frames.
   */
  setEntries(entries: readonly AnimationEntry[]): void {
    this.#entries = entries;
    const animation = this.animation.peek();
    if (animation?.isInProgress === true) this.#rebuild(animation.entry.key);
    this.#clearIfExpired();
    const nextEntry = this.#findNextEntry();
    if (
      this.isPlaying.peek() &&
      this.isLive.peek() &&
      nextEntry !== undefined &&
      this.#shouldSwitchTo(nextEntry)
    )
      this.#start(nextEntry);
    else if (this.#isFrameDone) this.#advance();
  }

  /** Rebuilds the current animation, or returns to live mode if its entry no longer exists. */
  #rebuild(currentKey: string): void {
    const entry = this.#entries.find(({ key }) => key === currentKey);
    if (entry === undefined) {
      this.#clear();
      this.isLive.value = true;
      this.isPlaying.value = true;
      return;
    }
    const animation = { ...entry.build(), entry };
    this.animation.value = animation;
    // An election loses its votes when it turns out to be a rejoin.
    if (this.frameIndex.peek() >= animation.frames.length) this.#showFrame(animation.frames.length - 1);
  }

  /** In live mode, clears an animation that ended long ago so that the diagram shows the current state. */
  #clearIfExpired(): void {
    const animation = this.animation.peek();
    if (animation === null || animation.isInProgress || !this.isLive.peek() || !this.isPlaying.peek()) return;
    if (this.#isFrameDone && getAgeMs(animation.entry) > retentionMs) this.#clear();
  }

  #clear(): void {
    this.close();
    this.#isFrameDone = true;
    batch(() => {
      this.animation.value = null;
      this.frameIndex.value = 0;
    });
  }

  #shouldSwitchTo({ kind }: AnimationEntry): boolean {
    if (this.#isUserSelected && !this.#isFrameDone) return false;
    const currentEntry = this.animation.peek()?.entry;
    if (currentEntry === undefined) return true;
    return (
      (kind === "election" && currentEntry.kind !== "election") ||
      (kind !== "session" && this.#isInitialAnimation)
    );
  }

  /** Plays an animation to its end. Live mode resumes afterward unless the event is historical. */
  play(entry: AnimationEntry): void {
    this.isLive.value = !isHistorical(entry);
    this.isPlaying.value = true;
    this.#start(entry);
    this.#isUserSelected = true;
  }

  /** Jumps to a frame and pauses. */
  stepTo(index: number): void {
    if (this.animation.peek()?.frames[index] === undefined) return;
    this.isPlaying.value = false;
    this.isLive.value = false;
    this.#showFrame(index);
  }

  /** Pauses or resumes playback. A finished animation restarts. */
  togglePlayback(): void {
    this.isPlaying.value = !this.isPlaying.peek();
    if (!this.isPlaying.peek()) return;
    if (this.#isAtEnd && !this.isLive.peek()) this.#showFrame(0);
    else if (this.#isFrameDone) this.#advance();
  }

  /** Switches to live mode, starting with the newest event. */
  resumeLiveMode(): void {
    this.isLive.value = true;
    this.isPlaying.value = true;
    const newestEntry = this.#findNextEntry();
    if (newestEntry !== undefined) return this.#start(newestEntry);
    const animation = this.animation.peek();
    if (animation !== null && !animation.isInProgress && isHistorical(animation.entry)) this.#clear();
    else if (this.#isFrameDone) this.#advance();
  }

  /** Stops all timers. */
  close(): void {
    clearTimeout(this.#frameTimer);
    clearTimeout(this.#arrivalTimer);
  }

  get #isAtEnd(): boolean {
    return this.animation.peek()?.frames[this.frameIndex.peek() + 1] === undefined;
  }

  #start(entry: AnimationEntry): void {
    this.#isInitialAnimation = this.animation.peek() === null;
    this.#isUserSelected = false;
    this.animation.value = { ...entry.build(), entry };
    this.#showFrame(0);
  }

  #showFrame(index: number): void {
    this.close();
    const frame = this.animation.peek()?.frames[index];
    if (frame === undefined) return;
    const isAnimated = frame.messages.length > 0 && !this.#prefersReducedMotion();
    batch(() => {
      this.frameIndex.value = index;
      this.haveMessagesArrived.value = !isAnimated;
    });
    if (isAnimated)
      this.#arrivalTimer = setTimeout(() => (this.haveMessagesArrived.value = true), messageTravelMs);
    const frameDurationMs =
      Math.max(minFrameDurationMs, frame.caption.length * captionMsPerChar) +
      (this.#isAtEnd ? endPauseMs : 0);
    this.#isFrameDone = false;
    this.#frameTimer = setTimeout(() => {
      this.#isFrameDone = true;
      this.#advance();
    }, frameDurationMs);
  }

  #advance(): void {
    if (!this.isPlaying.peek()) return;
    if (!this.#isAtEnd) return this.#showFrame(this.frameIndex.peek() + 1);
    if (!this.isLive.peek() || this.animation.peek()?.isInProgress) return;
    const nextEntry = this.#findNextEntry();
    if (nextEntry !== undefined) this.#start(nextEntry);
  }

  /**
   * Picks the next animation. Prefers elections, because they are rare, then znode writes, then session
   * events.
   */
  #findNextEntry(): AnimationEntry | undefined {
    const currentEntry = this.animation.peek()?.entry;
    if (currentEntry === undefined) {
      const recentEntries = this.#entries.filter((entry) => !isHistorical(entry));
      return recentEntries.findLast(({ kind }) => kind !== "session") ?? recentEntries.at(-1);
    }
    // Order by receive time, because the servers' clocks may disagree.
    const newerEntries = this.#entries.filter(
      ({ receivedMs, at }) =>
        receivedMs > currentEntry.receivedMs ||
        (receivedMs === currentEntry.receivedMs && at > currentEntry.at),
    );
    for (const kind of ["election", "rejoin", "write"]) {
      const match = newerEntries.findLast((entry) => entry.kind === kind);
      if (match !== undefined) return match;
    }
    return newerEntries.at(-1);
  }
}
