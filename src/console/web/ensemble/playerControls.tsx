import { useSignal, type ReadonlySignal } from "@preact/signals";
import type { JSX } from "preact";
import { Icon } from "../components.tsx";
import { formatMs, formatTime } from "../format.ts";
import { buildHref, navigate } from "../router.ts";
import type { AnimationPlayer } from "./animationPlayer.ts";
import type { AnimationEntry } from "./animations.ts";

interface PlayerControlsProps {
  readonly player: AnimationPlayer;
  readonly entries: ReadonlySignal<readonly AnimationEntry[]>;
}

/** Playback controls: pause, step, select another animation, or return to live events. */
export function PlayerControls({ player, entries }: PlayerControlsProps): JSX.Element {
  const animation = player.animation.value;
  const frameIndex = player.frameIndex.value;
  const renderIconButton = (
    label: string,
    icon: string,
    isDisabled: boolean,
    onClick: () => void,
  ): JSX.Element => (
    <button
      type="button"
      class="icon"
      aria-label={label}
      aria-disabled={isDisabled}
      onClick={() => isDisabled || onClick()}
    >
      <Icon path={icon} />
    </button>
  );
  const renderStepButton = (label: string, icon: string, targetIndex: number): JSX.Element =>
    renderIconButton(label, icon, animation?.frames[targetIndex] === undefined, () =>
      player.stepTo(targetIndex),
    );
  const [label, icon] = player.isPlaying.value
    ? ["Pause", "M7.5 5v10M12.5 5v10"]
    : ["Play", "m7 4.5 8 5.5-8 5.5z"];
  return (
    <header>
      <h2>Replay</h2>
      <MissedElectionButton player={player} entries={entries} />
      <AnimationSelect player={player} entries={entries} />
      {renderStepButton("Previous step", "m12 5-5 5 5 5", frameIndex - 1)}
      {renderIconButton(label, icon, animation === null, () => player.togglePlayback())}
      {renderStepButton("Next step", "m8 5 5 5-5 5", frameIndex + 1)}
      <button
        type="button"
        title="Replay new writes and elections automatically"
        aria-pressed={player.isLive.value}
        onClick={() => {
          navigate("ensemble", [], { replace: true });
          player.resumeLiveMode();
        }}
      >
        Autoplay
      </button>
      {animation !== null && <a href={buildHref("ensemble", animation.entry.key.split("/"))}>Permalink</a>}
    </header>
  );
}

/** Plays the animation that the user has selected, and puts it in the URL. */
function playSelection(player: AnimationPlayer, entry: AnimationEntry): void {
  navigate("ensemble", entry.key.split("/"), { replace: true });
  player.play(entry);
}

/** Lists the frames of the animation with their real timings. */
export function StepList({ player }: { player: AnimationPlayer }): JSX.Element {
  const frameIndex = player.frameIndex.value;
  const frames = player.animation.value?.frames ?? [];
  return (
    <ol class="ensemble-steps" aria-label="Steps">
      {frames.map(({ phase, elapsedMs }, i) => (
        <li key={i} class={i < frameIndex ? "past" : ""}>
          <button
            type="button"
            class="quiet"
            // Narrow screens hide the button's text, so provide a tooltip.
            title={phase}
            aria-current={i === frameIndex ? "step" : undefined}
            onClick={() => player.stepTo(i)}
          >
            <span>{phase}</span>
            <span class="faint">{elapsedMs === null ? "\u00a0" : `at ${formatMs(elapsedMs)}`}</span>
          </button>
        </li>
      ))}
    </ol>
  );
}

/** Offers to replay an election that occurred while the user was viewing an earlier event. */
function MissedElectionButton({ player, entries }: PlayerControlsProps): JSX.Element | null {
  const currentEntry = player.animation.value?.entry;
  const election = entries.value.findLast(({ kind }) => kind === "election");
  const isAutoplayOff = !player.isLive.value || !player.isPlaying.value;
  if (
    !isAutoplayOff ||
    currentEntry === undefined ||
    election === undefined ||
    election.at <= currentEntry.at
  )
    return null;
  return (
    <button type="button" class="primary" onClick={() => playSelection(player, election)}>
      Replay new election
    </button>
  );
}

/** A dropdown of the available animations. The options are not updated while the dropdown has focus. */
function AnimationSelect({ player, entries }: PlayerControlsProps): JSX.Element {
  const frozenEntries = useSignal<readonly AnimationEntry[] | null>(null);
  const visibleEntries = frozenEntries.value ?? entries.value;
  const currentEntry = player.animation.value?.entry;
  const options =
    currentEntry === undefined || visibleEntries.some(({ key }) => key === currentEntry.key)
      ? visibleEntries
      : [currentEntry, ...visibleEntries];
  return (
    <select
      aria-label="Event"
      value={currentEntry?.key ?? ""}
      onFocus={() => (frozenEntries.value = entries.peek())}
      onBlur={() => (frozenEntries.value = null)}
      onChange={({ currentTarget: { value } }) => {
        const entry = options.find(({ key }) => key === value);
        if (entry !== undefined) playSelection(player, entry);
      }}
    >
      {currentEntry === undefined && <option value="">Select an event</option>}
      {options.toReversed().map(({ key, at, title }) => (
        <option key={key} value={key}>
          {formatTime(at)} {title}
        </option>
      ))}
    </select>
  );
}
