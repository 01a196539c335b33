import type { JSX } from "preact";
import { ensemble, reports } from "../leaderFeed.ts";
import { silentSince } from "../pageFeed.ts";
import { connection } from "../pageSession.ts";
import { StatusBar } from "../parts.tsx";
import { clockTime } from "../timeWords.ts";
import { describeServer, listConcerns, type Status } from "./outageWords.ts";

/** The status bar of a server's own console. Without a connection, it links to the other members. */
export function OutageNote(): JSX.Element {
  const { tone, title, text } = currentStatus();
  const { id: own, members = [] } = ensemble.value ?? {};
  const isLost = silentSince.value !== null || connection.value.state === "lost";
  const others = members.filter(
    ({ id, role, consoleUrl }) => isLost && id !== own && role !== "gone" && consoleUrl !== undefined,
  );
  return (
    <StatusBar tone={tone} title={title}>
      {text}
      {others.map(({ id, consoleUrl }) => (
        <a key={id} href={`${consoleUrl}${location.hash}`}>{`Open member ${id}`}</a>
      ))}
    </StatusBar>
  );
}

/** Returns the most fundamental fault, because the other symptoms follow from it. */
function currentStatus(): Status {
  const own = ensemble.value;
  const session = connection.value;
  const name = own === null || own.members.length === 1 ? "The server" : `Member ${own.id}`;
  if (own !== null && silentSince.value !== null) {
    const other = reports.value.find(({ role }) => role === "leader") ?? reports.value.at(0);
    const stale = `${name} has not responded since ${clockTime(silentSince.value)}, so its data is stale.`;
    const rest = other === undefined ? "" : ` Member ${other.id} is reachable (${other.role}).`;
    const search = other?.search === undefined ? "" : ` ${describeServer(other).text}`;
    return { tone: "bad", title: "No connection.", text: `${stale}${rest}${search}` };
  }
  const status = own === null ? null : describeServer(own);
  if (status !== null && (status.tone === "bad" || own?.search !== undefined)) return status;
  if (session.state === "read-only")
    return { tone: "warning", title: "Read-only.", text: `${name} has no quorum. Its data may be stale.` };
  // A member without a leader responds, but gives no sessions.
  if (session.state === "lost" && own?.role !== "looking" && own?.role !== "read-only") {
    const text = [`Retrying: ${session.why}`, ...(own === null ? [] : listConcerns(own))].join("; ");
    return { tone: "warning", title: "No connection.", text: `${text}.` };
  }
  if (status === null || (session.state === "connecting" && status.tone === "good"))
    return { tone: "neutral", title: "Connecting…", text: "Waiting for a response." };
  return status;
}
