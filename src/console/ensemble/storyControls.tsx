import { useSignal, type ReadonlySignal } from "@preact/signals";
import type { JSX } from "preact";
import { hrefOf } from "../pageRoute.ts";
import { clockTime, shortMs } from "../timeWords.ts";
import type { Story, StoryTitle } from "./scene.ts";
import type { StoryPlayer } from "./storyPlayer.ts";

interface StoryControlsForm {
  readonly player: StoryPlayer;
  readonly titles: ReadonlySignal<readonly StoryTitle[]>;
}

/** What the reader does with a story: wait, step, choose another one, or go back to what happens now. */
export function StoryControls({ player, titles }: StoryControlsForm): JSX.Element {
  const told = player.told.value;
  const index = player.index.value;
  const isPlaying = player.isPlaying.value;
  return (
    <div class="ensemble-controls">
      <Steps player={player} />
      <Reality story={told} />
      <MissedElection player={player} titles={titles} />
      <div class="ensemble-buttons">
        <button
          type="button"
          class="icon"
          aria-label="Previous step"
          aria-disabled={index === 0}
          onClick={() => player.stepTo(index - 1)}
        >
          <svg viewBox="0 0 20 20" aria-hidden="true">
            <path d="m12 5-5 5 5 5" />
          </svg>
        </button>
        <button
          type="button"
          class="ensemble-play"
          onClick={() => told !== null && player.toggle()}
          aria-disabled={told === null}
        >
          <svg viewBox="0 0 20 20" aria-hidden="true">
            <path d={isPlaying ? "M7.500 5v10M12.500 5v10" : "m7 4.500 8 5.500-8 5.500z"} />
          </svg>
          {isPlaying ? "Pause" : "Play"}
        </button>
        <button
          type="button"
          class="icon"
          aria-label="Next step"
          aria-disabled={told === null || index >= told.scenes.length - 1}
          onClick={() => player.stepTo(index + 1)}
        >
          <svg viewBox="0 0 20 20" aria-hidden="true">
            <path d="m8 5 5 5-5 5" />
          </svg>
        </button>
        <StoryChoice player={player} titles={titles} />
        <button type="button" aria-pressed={player.isLive.value} onClick={() => player.followLive()}>
          <i class="ensemble-live" />
          Live
        </button>
        {told !== null && <a href={hrefOf("ensemble", told.title.key.split("/"))}>Link</a>}
      </div>
    </div>
  );
}

/** The way through the story, with the real times. */
function Steps({ player }: { readonly player: StoryPlayer }): JSX.Element {
  const index = player.index.value;
  const scenes = player.told.value?.scenes ?? [];
  return (
    <ol class="ensemble-steps" aria-label="Steps">
      {scenes.map(({ chapter, afterMs }, i) => (
        <li key={i} class={i < index ? "past" : ""}>
          <button
            type="button"
            class="quiet"
            // A narrow page shows no text on it.
            title={chapter}
            aria-current={i === index ? "step" : undefined}
            onClick={() => player.stepTo(i)}
          >
            <b>{chapter}</b>
            <span>{afterMs === null ? "\u00a0" : shortMs(afterMs)}</span>
          </button>
        </li>
      ))}
    </ol>
  );
}

/** Offers an election that has taken place while the reader was busy with something before it. */
function MissedElection({ player, titles }: StoryControlsForm): JSX.Element | null {
  const told = player.told.value?.title;
  const election = titles.value.findLast(({ kind }) => kind === "election");
  const isWaiting = !player.isLive.value || !player.isPlaying.value;
  if (!isWaiting || told === undefined || election === undefined || election.at <= told.at) return null;
  return (
    <button type="button" class="primary" onClick={() => player.choose(election)}>
      The members have voted. Watch the election
    </button>
  );
}

/** The stage is slow for the reader's sake. */
function Reality({ story }: { readonly story: Story | null }): JSX.Element {
  const ms = story?.scenes.findLast(({ afterMs }) => afterMs !== null)?.afterMs ?? null;
  const text =
    story?.isOpen === true
      ? "It is not over yet."
      : ms === null
        ? "\u00a0"
        : `Shown slowly. In reality it took ${shortMs(ms)}.`;
  return <p class="ensemble-reality faint">{text}</p>;
}

/** The list of stories. It stands still while the reader is in it. */
function StoryChoice({ player, titles }: StoryControlsForm): JSX.Element {
  const held = useSignal<readonly StoryTitle[] | null>(null);
  const shown = held.value ?? titles.value;
  const told = player.told.value?.title;
  const all = told === undefined || shown.some(({ key }) => key === told.key) ? shown : [told, ...shown];
  return (
    <select
      aria-label="Story"
      value={told?.key ?? ""}
      onFocus={() => (held.value = titles.peek())}
      onBlur={() => (held.value = null)}
      onChange={({ currentTarget: { value } }) => {
        const title = all.find(({ key }) => key === value);
        if (title !== undefined) player.choose(title);
      }}
    >
      {told === undefined && <option value="">what happens now</option>}
      {all.toReversed().map(({ key, at, title }) => (
        <option key={key} value={key}>
          {clockTime(at)} {title}
        </option>
      ))}
    </select>
  );
}
