import type { JSX } from "preact";
import { StatusBar } from "../components.tsx";
import { ensemble, memberReports, unresponsiveSince } from "../feedClient.ts";
import { formatTime } from "../format.ts";
import { connectionStatus } from "../session.ts";
import { describeServer, listHealthIssues, type StatusBarContent } from "./statusBarText.ts";

/**
 * The status bar of a server's built-in console. While disconnected, it links to the other members' consoles.
 */
export function ServerStatusBar(): JSX.Element {
  const { tone, title, text } = getCurrentStatus();
  const { id: localId, members = [] } = ensemble.value ?? {};
  const isDisconnected = unresponsiveSince.value !== null || connectionStatus.value.state === "lost";
  const fallbackMembers = members.filter(
    ({ id, role, consoleUrl }) =>
      isDisconnected && id !== localId && role !== "gone" && consoleUrl !== undefined,
  );
  return (
    <StatusBar tone={tone} title={title}>
      {text}
      {fallbackMembers.map(({ id, consoleUrl }) => (
        <a key={id} href={`${consoleUrl}${location.hash}`}>{`Switch to member ${id}`}</a>
      ))}
    </StatusBar>
  );
}

/** Returns the status to display. If there are several problems, reports only the root cause. */
function getCurrentStatus(): StatusBarContent {
  const localReport = ensemble.value;
  const sessionStatus = connectionStatus.value;
  const serverName =
    localReport === null || localReport.members.length === 1 ? "The server" : `Member ${localReport.id}`;
  if (localReport !== null && unresponsiveSince.value !== null) {
    const remoteReport =
      memberReports.value.find(({ role }) => role === "leader") ?? memberReports.value.at(0);
    const staleText =
      `${serverName} has not responded since ${formatTime(unresponsiveSince.value)}, so the displayed data is ` +
      "stale.";
    const reachableText =
      remoteReport === undefined ? "" : ` Member ${remoteReport.id} is reachable (${remoteReport.role}).`;
    const electionText = remoteReport?.search === undefined ? "" : ` ${describeServer(remoteReport).text}`;
    return { tone: "bad", title: "No connection.", text: `${staleText}${reachableText}${electionText}` };
  }
  const status = localReport === null ? null : describeServer(localReport);
  if (status !== null && (status.tone === "bad" || localReport?.search !== undefined)) return status;
  if (sessionStatus.state === "rejected") {
    const issues = localReport === null ? [] : listHealthIssues(localReport);
    const issueText = issues.length === 0 ? "" : ` Also: ${issues.join("; ")}.`;
    return { tone: "warning", title: "No session.", text: `${sessionStatus.reason}${issueText}` };
  }
  if (sessionStatus.state === "read-only")
    return {
      tone: "warning",
      title: "Read-only.",
      text: `${serverName} has no quorum, so its data may be stale.`,
    };
  // A member without a leader rejects sessions, so do not report that as a lost connection.
  if (
    sessionStatus.state === "lost" &&
    localReport?.role !== "looking" &&
    localReport?.role !== "read-only"
  ) {
    const text = [
      `Retrying (last error: ${sessionStatus.reason})`,
      ...(localReport === null ? [] : listHealthIssues(localReport)),
    ].join("; ");
    return { tone: "warning", title: "No connection.", text: `${text}.` };
  }
  if (status === null || (sessionStatus.state === "connecting" && status.tone === "good"))
    return { tone: "neutral", title: "Connecting…", text: "Waiting for a response." };
  return status;
}
