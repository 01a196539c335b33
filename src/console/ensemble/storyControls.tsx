import { useSignal, type ReadonlySignal } from "@preact/signals";
import type { JSX } from "preact";
import { hrefOf } from "../pageRoute.ts";
import { Icon } from "../parts.tsx";
import { clockTime, shortMs } from "../timeWords.ts";
import type { StoryTitle } from "./scene.ts";
import type { StoryPlayer } from "./storyPlayer.ts";

interface StoryControlsForm {
  readonly player: StoryPlayer;
  readonly titles: ReadonlySignal<readonly StoryTitle[]>;
}

/** What the reader does with a story: wait, step, choose another one, or go back to what happens now. */
export function StoryControls({ player, titles }: StoryControlsForm): JSX.Element {
  const told = player.told.value;
  const index = player.index.value;
  const iconButton = (label: string, icon: string, isIdle: boolean, onClick: () => void): JSX.Element => (
    <button
      type="button"
      class="icon"
      aria-label={label}
      aria-disabled={isIdle}
      onClick={() => isIdle || onClick()}
    >
      <Icon path={icon} />
    </button>
  );
  const stepButton = (label: string, icon: string, target: number): JSX.Element =>
    iconButton(label, icon, told?.scenes[target] === undefined, () => player.stepTo(target));
  const [label, icon] = player.isPlaying.value
    ? ["Pause", "M7.5 5v10M12.5 5v10"]
    : ["Play", "m7 4.5 8 5.5-8 5.5z"];
  return (
    <header>
      <h2>Replay</h2>
      <MissedElection player={player} titles={titles} />
      <StoryChoice player={player} titles={titles} />
      {stepButton("Previous step", "m12 5-5 5 5 5", index - 1)}
      {iconButton(label, icon, told === null, () => player.toggle())}
      {stepButton("Next step", "m8 5 5 5-5 5", index + 1)}
      <button
        type="button"
        title="Replay new writes and elections automatically"
        aria-pressed={player.isLive.value}
        onClick={() => player.followLive()}
      >
        Autoplay
      </button>
      {told !== null && <a href={hrefOf("ensemble", told.title.key.split("/"))}>Permalink</a>}
    </header>
  );
}

/** The way through the story, with the real times. */
export function Steps({ player }: { player: StoryPlayer }): JSX.Element {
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
            <span>{chapter}</span>
            <span class="faint">{afterMs === null ? "\u00a0" : `at ${shortMs(afterMs)}`}</span>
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
      Replay new election
    </button>
  );
}

/** The list of stories. It stands still while the reader is in it. */
function StoryChoice({ player, titles }: StoryControlsForm): JSX.Element {
  const held = useSignal<readonly StoryTitle[] | null>(null);
  const shown = held.value ?? titles.value;
  const told = player.told.value?.title;
  const all = told === undefined || shown.some(({ key }) => key === told.key) ? shown : [told, ...shown];
  return (
    <select
      aria-label="Event"
      value={told?.key ?? ""}
      onFocus={() => (held.value = titles.peek())}
      onBlur={() => (held.value = null)}
      onChange={({ currentTarget: { value } }) => {
        const title = all.find(({ key }) => key === value);
        if (title !== undefined) player.choose(title);
      }}
    >
      {told === undefined && <option value="">Select an event</option>}
      {all.toReversed().map(({ key, at, title }) => (
        <option key={key} value={key}>
          {clockTime(at)} {title}
        </option>
      ))}
    </select>
  );
}
