import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { FilterField, Table } from "../components.tsx";
import { formatStaleNotice } from "../format.ts";
import { useQuery } from "../useQuery.ts";

/** Refresh interval. The configuration can change if the server restarts with a different file. */
const refreshIntervalMs = 10_000;

/** The effective configuration, and the source of each value. */
export function ConfigurationView(): JSX.Element {
  const { response, updatedAt, error } = useQuery("configuration", {}, refreshIntervalMs);
  const filter = useSignal("");
  const shouldHideDefaults = useSignal(false);
  const filterText = filter.value.trim().toLowerCase();
  // The table lists settings by their names in zoo.cfg, but a system property has a prefix.
  const unprefixedText = filterText.replace(/^(-d)?zookeeper\./, "");
  const visibleSettings = (response?.settings ?? []).filter(
    ({ key, value, from: source }) =>
      (!shouldHideDefaults.value || source !== "default") &&
      `${key} ${value}`.toLowerCase().includes(unprefixedText),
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
              checked={shouldHideDefaults.value}
              onChange={({ currentTarget }) => (shouldHideDefaults.value = currentTarget.checked)}
            />
            Hide defaults
          </label>
        </header>
        <Table label="Configuration" headers={["Setting", "Value", "Source"]}>
          {visibleSettings.map(({ key, value, from: source }) => (
            <tr key={key} class={source === "default" ? "stale" : ""}>
              <th scope="row" class="mono">
                {key}
              </th>
              <td class="mono">{value}</td>
              <td>{source}</td>
            </tr>
          ))}
        </Table>
        <footer>
          <p role="status">{response !== null && visibleSettings.length === 0 && "No settings match."}</p>
          {error !== null && formatStaleNotice(error, response === null ? null : updatedAt)}
        </footer>
      </div>
    </div>
  );
}
