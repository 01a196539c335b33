import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { FilterField, Table } from "../parts.tsx";
import { formatStale } from "../timeWords.ts";
import { useAnswer } from "../useAnswer.ts";

/** The server may restart with a different file. */
const refreshMs = 10_000;

/** The effective configuration, and the source of each value. */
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
      <div class="panel configuration">
        <header>
          <h2>Configuration</h2>
          <FilterField text={filter} hint="name or value" />
          <label>
            <input
              type="checkbox"
              checked={isSetOnly.value}
              onChange={({ currentTarget }) => (isSetOnly.value = currentTarget.checked)}
            />
            Hide defaults
          </label>
        </header>
        <Table label="Configuration" heads={["Setting", "Value", "Source"]}>
          {shown.map(({ key, value, from }) => (
            <tr key={key} class={from === "default" ? "stale" : ""}>
              <th scope="row" class="mono">
                {key}
              </th>
              <td class="mono">{value}</td>
              <td>{from}</td>
            </tr>
          ))}
        </Table>
        <footer>{error !== null && formatStale(error, answer === null ? null : at)}</footer>
      </div>
    </div>
  );
}
