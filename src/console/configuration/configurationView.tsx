import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { clockTime } from "../timeWords.ts";
import { useAnswer } from "../useAnswer.ts";

/** The server may start again with another file. */
const refreshMs = 10_000;

/** The configuration in effect, and where each value comes from. */
export function ConfigurationView(): JSX.Element {
  const { answer, at, error } = useAnswer("configuration", {}, refreshMs);
  const filter = useSignal("");
  const isSetOnly = useSignal(false);
  const text = filter.value.trim().toLowerCase();
  const shown = (answer?.settings ?? []).filter(
    ({ key, value, from }) =>
      (!isSetOnly.value || from !== "default") && `${key} ${value}`.toLowerCase().includes(text),
  );
  return (
    <div class="page">
      <div class="tools">
        <input
          type="search"
          aria-label="Filter"
          placeholder="Key or value"
          value={filter.value}
          onInput={({ currentTarget }) => (filter.value = currentTarget.value)}
        />
        <label>
          <input
            type="checkbox"
            checked={isSetOnly.value}
            onChange={({ currentTarget }) => (isSetOnly.value = currentTarget.checked)}
          />
          without defaults
        </label>
      </div>
      {error !== null && (
        <p class="note warning">
          {error}
          {answer !== null && `; this is the configuration of ${clockTime(at)}`}
        </p>
      )}
      <div class="scrolled" role="group" aria-label="Settings" tabIndex={0}>
        <table aria-label="Configuration" class="configuration">
          <thead>
            <tr>
              <th scope="col">Key</th>
              <th scope="col">Value</th>
              <th scope="col">From</th>
            </tr>
          </thead>
          <tbody>
            {shown.map(({ key, value, from }) => (
              <tr key={key} class={from === "default" ? "default" : ""}>
                <th scope="row" class="mono">
                  {key}
                </th>
                <td class="mono">{value}</td>
                <td>{from}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </div>
  );
}
