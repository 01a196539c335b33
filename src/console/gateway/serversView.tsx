import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { surveyWords, type Survey, type WordAnswer } from "../../core/stats/surveyForm.ts";
import { errorText } from "../../core/thrown.ts";
import { place, readJson } from "../pagePlace.ts";
import { clockTime } from "../timeWords.ts";
import { survey } from "./pageSurvey.ts";
import { surveySentence } from "./surveySentence.ts";

/** Heads of the table, and the names of their lines in the answer to `srvr`. */
const columns = [
  ["Last transaction", "Zxid"],
  ["Znodes", "Node count"],
  ["Connections", "Connections"],
  ["Waiting requests", "Outstanding"],
  ["Latency in ms: min/avg/max", "Latency min/avg/max"],
  ["Version", "Zookeeper version"],
] as const;

/** Stands for the views that only a server of Zabra can fill. */
export function LeftOut(): JSX.Element {
  return (
    <p class="note">
      Transactions, elections, sessions, watchers, charts and the configuration are left out: only a Zabra
      server tells them, on its own console (zabra.console=true).
    </p>
  );
}

/** The servers of the ensemble, by what any ZooKeeper tells. */
export function ServersView(): JSX.Element | null {
  const now = survey.value;
  if (now === null) return null;
  const logins = place.value.gateway?.logins ?? [];
  return (
    <div class="page gateway-servers">
      <p>
        At {clockTime(now.at)}: {surveySentence(now)}
        {logins.length > 0 && ` The command line logs this page in: ${logins.join(", ")}.`}
      </p>
      <ServerTable servers={now.servers} />
      {now.members.length > 0 && (
        <section aria-label="Members">
          <h2>Members, as last read in /zookeeper/config</h2>
          <pre>{now.members.join("\n")}</pre>
        </section>
      )}
      <WordForm addresses={now.servers.map(({ address }) => address)} />
      <LeftOut />
    </div>
  );
}

function ServerTable({ servers }: Pick<Survey, "servers">): JSX.Element {
  return (
    <div class="scrolled" role="group" aria-label="Servers" tabIndex={0}>
      <table aria-label="Ensemble">
        <thead>
          <tr>
            {["Server", "Role", ...columns.map(([head]) => head)].map((head) => (
              <th key={head} scope="col">
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {servers.map(({ address, id, role, silence, facts }, i) => (
            <tr key={i}>
              <th scope="row">
                {address}
                {id !== undefined && ` (member ${id})`}
              </th>
              <td>
                <span class={`badge role-${role}`}>{role}</span>
              </td>
              {facts["Mode"] === undefined ? (
                <td colSpan={columns.length}>
                  {silence?.why ??
                    (role === "looking" ? "it serves no clients, and tells no more" : "it refuses srvr")}
                </td>
              ) : (
                columns.map(([head, name]) => <td key={head}>{facts[name]?.split(/[-,]/)[0] ?? "–"}</td>)
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Asks one server a four-letter word. One that does not allow it says so itself. */
function WordForm({ addresses }: { readonly addresses: readonly string[] }): JSX.Element {
  const answer = useSignal("");
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    if (!(event.target instanceof HTMLFormElement)) return;
    const form = new FormData(event.target);
    const asked = { server: String(form.get("server")), word: String(form.get("word")) };
    const text = await readJson<WordAnswer>(`word.json?${new URLSearchParams(asked)}`).then(
      (found) => found.text,
      errorText,
    );
    answer.value = `${asked.word} of ${asked.server} at ${clockTime(Date.now())}\n\n${text}`;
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
    <section aria-label="Four-letter words">
      <form class="tools" onSubmit={(event) => void submit(event)}>
        {choice("Server", "server", addresses)}
        {choice("Word", "word", surveyWords)}
        <button type="submit">Ask</button>
      </form>
      {answer.value !== "" && <pre>{answer.value}</pre>}
    </section>
  );
}
