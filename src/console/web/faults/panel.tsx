import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import {
  slowDiskDelayMs,
  type FaultCommand,
  type FaultControllerState,
  type MemberFaultState,
} from "../../messages/faults.ts";

const retryDelayMs = 1000;

let socket: WebSocket | null = null;

/** The active faults, or null while the fault controller is not connected. */
export const faultControllerState = signal<FaultControllerState | null>(null);

/** Connects to the fault controller and reconnects as needed. Returns a function that disconnects. */
function connectToFaultController(url: string): () => void {
  let reconnectTimer: ReturnType<typeof setTimeout> | undefined;
  const connect = (): void => {
    socket = new WebSocket(url);
    socket.onmessage = ({ data }) => (faultControllerState.value = JSON.parse(data));
    socket.onclose = () => {
      faultControllerState.value = null;
      reconnectTimer = setTimeout(connect, retryDelayMs);
    };
  };
  connect();
  return () => {
    if (socket !== null) socket.onclose = null;
    clearTimeout(reconnectTimer);
    socket?.close();
    faultControllerState.value = null;
  };
}

/** Sends a command to the fault controller. `faultControllerState` reports the result or the error. */
function sendFaultCommand(command: FaultCommand): void {
  socket?.send(JSON.stringify(command));
}

/** The fault injection panel. Each button triggers a fault, or clears the fault if it is active. */
export function FaultInjectionPanel({ url }: { url: string }): JSX.Element {
  useEffect(() => connectToFaultController(url), [url]);
  const { members = [], error } = faultControllerState.value ?? {};
  return (
    <section class="panel breaking" aria-label="Fault injection">
      <header>
        <h2>Fault injection</h2>
      </header>
      {members.map(({ id, state, isSlow }) => (
        <div key={id}>
          <h3>Member {id}</h3>
          <FaultButton command={{ do: state === "stopped" ? "start" : "stop", id }} />
          <FaultButton
            command={{ do: state === "paused" ? "resume" : "pause", id }}
            isDisabled={state === "stopped"}
          />
          <FaultButton command={{ do: isSlow ? "quicken" : "slow", id }} />
        </div>
      ))}
      {members.length > 1 && (
        <div>
          <h3>Network links</h3>
          {members.flatMap(({ id, cutFrom: disconnectedIds }) =>
            members.slice(id).map(({ id: otherId }) => {
              const action = disconnectedIds.includes(otherId) ? "mend" : "cut";
              return <FaultButton key={`${id} ${otherId}`} command={{ do: action, id, other: otherId }} />;
            }),
          )}
        </div>
      )}
      <p role="status" class={error === undefined ? "unseen" : "note bad"}>
        {error ?? members.map(describeFaults).join(" ")}
      </p>
      {faultControllerState.value === null && <footer>Connecting to the fault controller…</footer>}
    </section>
  );
}

function describeFaults({ id, state, isSlow, cutFrom: disconnectedIds }: MemberFaultState): string {
  const partitionText =
    disconnectedIds.length > 0 ? `, disconnected from ${disconnectedIds.join(" and ")}` : "";
  return `Member ${id} is ${state}${isSlow ? ", with a slow disk" : ""}${partitionText}.`;
}

/** The label and CSS class of each button. Buttons that clear a fault are primary. */
const buttonSpecByAction: Readonly<Record<FaultCommand["do"], readonly [label: string, className: string]>> =
  {
    stop: ["Stop", "destructive"],
    start: ["Start", "primary"],
    pause: ["Pause", ""],
    resume: ["Resume", "primary"],
    slow: ["Slow disk", ""],
    quicken: ["Restore disk", "primary"],
    cut: ["Disconnect", ""],
    mend: ["Reconnect", "primary"],
  };

/** A button that sends a fault command. Set `isDisabled` if the command would have no effect. */
function FaultButton({
  command,
  isDisabled = false,
}: {
  command: FaultCommand;
  isDisabled?: boolean;
}): JSX.Element {
  const [label, className] = buttonSpecByAction[command.do];
  const isLinkFault = "other" in command;
  const isDiskFault = command.do === "slow" || command.do === "quicken";
  return (
    <button
      type="button"
      class={className}
      aria-label={isLinkFault ? undefined : `${label}${isDiskFault ? " of" : ""} member ${command.id}`}
      aria-disabled={isDisabled}
      title={command.do === "slow" ? `Delay each fsync by ${slowDiskDelayMs} ms` : undefined}
      onClick={() => sendFaultCommand(command)}
    >
      {isLinkFault ? `${label} ${command.id}–${command.other}` : label}
    </button>
  );
}
