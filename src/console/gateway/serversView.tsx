import { useSignal } from "@preact/signals";
import type { JSX, TargetedSubmitEvent } from "preact";
import { surveyWords, type WordAnswer } from "../../core/stats/surveyForm.ts";
import { errorText } from "../../core/thrown.ts";
import { place, readJson } from "../pagePlace.ts";
import { RoleBadge, Table } from "../parts.tsx";
import { clockTime } from "../timeWords.ts";
import { survey } from "./pageSurvey.ts";

/** Heads of the table, and the names of their lines in the answer to `srvr`. */
const columns = [
  ["Last zxid", "Zxid"],
  ["Znodes", "Node count"],
  ["Connections", "Connections"],
  ["Outstanding", "Outstanding"],
  ["Latency min/avg/max (ms)", "Latency min/avg/max"],
  ["Version", "Zookeeper version"],
] as const;

const leftOut =
  "Transactions, elections, sessions, watches, charts and configuration are only available in a Zabra server's own console (zabra.console=true).";

/** Replaces the views that need a Zabra server's feed. */
export function LeftOut(): JSX.Element {
  return <p class="panel gate">{leftOut}</p>;
}

/** The servers of the ensemble, from the four-letter commands that any ZooKeeper supports. */
export function ServersView(): JSX.Element | null {
  const now = survey.value;
  if (now === null) return null;
  const logins = place.value.gateway?.logins ?? [];
  return (
    <div class="page gateway-servers">
      <div class="panel">
        <header>
          <h2>Servers</h2>
          <span class="faint">As of {clockTime(now.at)}</span>
        </header>
        <Table label="Ensemble" heads={["Server", "Role", ...columns.map(([head]) => head)]}>
          {now.servers.map(({ address, id, role, silence, facts }, i) => (
            <tr key={i}>
              <th scope="row">
                {address}
                {id !== undefined && ` (member ${id})`}
              </th>
              <td>
                <RoleBadge role={role} />
              </td>
              {facts["Mode"] === undefined ? (
                <td colSpan={columns.length}>
                  {silence?.why ?? (role === "looking" ? "not serving requests" : "srvr is not allowed")}
                </td>
              ) : (
                columns.map(([head, name]) => <td key={head}>{facts[name]?.split(/[-,]/)[0] ?? "–"}</td>)
              )}
            </tr>
          ))}
        </Table>

        <footer>
          {logins.length > 0 && <p>{`Credentials from the command line: ${logins.join(", ")}.`}</p>}
          {leftOut}
        </footer>
      </div>
      {now.members.length > 0 && (
        <section class="panel" aria-label="Members">
          <header>
            <h2>Members in /zookeeper/config</h2>
          </header>
          <pre>{now.members.join("\n")}</pre>
        </section>
      )}
      <WordForm addresses={now.servers.map(({ address }) => address)} />
    </div>
  );
}

/** Asks one server a four-letter word. One that does not allow it says so itself. */
function WordForm({ addresses }: { addresses: readonly string[] }): JSX.Element {
  const answer = useSignal("");
  const submit = async (event: TargetedSubmitEvent<HTMLFormElement>): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const asked = { server: String(form.get("server")), word: String(form.get("word")) };
    const text = await readJson<WordAnswer>(`word.json?${new URLSearchParams(asked)}`).then(
      (found) => found.text,
      errorText,
    );
    answer.value = `${asked.word} on ${asked.server} at ${clockTime(Date.now())}\n\n${text}`;
  };
  const choice = (label: string, name: string, values: readonly string[]): JSX.Element => (
    <label>
      {label}
      <select name={name}>
        {values.map((value) => (
          <option key={value}>{value}</option>
        ))}
      </select>
    </label>
  );
  return (
    <form class="panel" aria-label="Four-letter commands" onSubmit={(event) => void submit(event)}>
      <header>
        <h2>Four-letter commands</h2>
        {choice("Server", "server", addresses)}
        {choice("Command", "word", surveyWords)}
        <button type="submit" class="primary">
          Run
        </button>
      </header>
      {answer.value !== "" && <pre>{answer.value}</pre>}
    </form>
  );
}
