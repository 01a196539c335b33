import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import type { GatewayInfo } from "../../messages/environment.ts";
import type { ProbeResult } from "../../messages/probe.ts";
import { StatusBar } from "../components.tsx";
import { environment, fetchJson } from "../environment.ts";
import { formatCount, formatTime } from "../format.ts";
import { buildHref, route } from "../router.ts";
import { connectionStatus } from "../session.ts";

const pollIntervalMs = 1500;

/** The latest status of the servers, or null until the first poll completes. */
export const probeResult = signal<ProbeResult | null>(null);
/** The error from the last poll if `zabra console` itself is not responding. Otherwise null. */
const probeError = signal<string | null>(null);

/** Polls the status of the servers for as long as the page is open. */
export async function pollServers(): Promise<void> {
  for (;;) {
    try {
      probeResult.value = await fetchJson<ProbeResult>("servers.json");
      probeError.value = null;
    } catch (error) {
      probeError.value = getErrorMessage(error);
    }
    await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
  }
}

/**
 * Summarizes how many servers responded, how many a quorum needs, and which servers are unresponsive. Reports
 * only what was observed, since a member that was not probed may be healthy.
 */
function summarizeProbe({ servers, voters, needed: quorumSize, leaderlessAt }: ProbeResult): string {
  const unresponsiveServers = servers.filter(({ silence }) => silence !== undefined);
  const reachableCount = servers.length - unresponsiveServers.length;
  const lookingCount = servers.filter(({ role }) => role === "looking").length;
  const unprobedCount =
    (voters ?? 0) - servers.filter((server) => !server.isObserver && server.role !== "observer").length;
  return [
    leaderlessAt !== undefined &&
      `No reachable ${reachableCount === 0 ? "server" : "leader"} since at least ` +
        `${formatTime(leaderlessAt)}.`,
    `${reachableCount} of ${formatCount(servers.length, "server")} reachable.`,
    leaderlessAt !== undefined &&
      quorumSize !== undefined &&
      `A quorum needs ${quorumSize} of ${voters} voting servers.`,
    leaderlessAt === undefined &&
      lookingCount > 0 &&
      `${formatCount(lookingCount, "server")} not serving requests.`,
    ...unresponsiveServers.map(
      ({ address, silence }) => `No response from ${address} since at least ${formatTime(silence?.at ?? 0)}.`,
    ),
    unprobedCount > 0 &&
      `${formatCount(unprobedCount, "other server")} not checked. To check all servers, list them on ` +
        "the command line.",
  ]
    .filter((part) => part !== false)
    .join(" ");
}

/** The status bar of `zabra console`. */
export function GatewayStatusBar(): JSX.Element {
  const [tone, title, text] = getCurrentStatus();
  return (
    <StatusBar tone={tone} title={title}>
      {text}
    </StatusBar>
  );
}

function getCurrentStatus(): [tone: "good" | "neutral" | "warning" | "bad", title: string, text: string] {
  const probe = probeResult.value;
  const { state } = connectionStatus.value;
  if (probeError.value !== null) {
    const staleNote = probe === null ? "" : ` Showing data from ${formatTime(probe.at)}.`;
    return ["bad", "No connection.", `zabra console is not responding: ${probeError.value}.${staleNote}`];
  }
  if (probe === null) return ["neutral", "Connecting…", "Waiting for the servers."];
  const text = summarizeProbe(probe);
  if (state === "read-only") return ["warning", "Read-only.", `The server's data may be stale. ${text}`];
  if (probe.leaderlessAt !== undefined) return ["bad", "Unavailable.", text];
  if (state !== "connected" && probe.refusal !== undefined)
    return ["warning", "No session.", `Retrying (last error: ${probe.refusal}). ${text}`];
  if (probe.servers.some(({ role }) => role === "gone" || role === "looking"))
    return ["warning", "Degraded.", text];
  return state === "connected" ? ["good", "Connected.", text] : ["neutral", "Connecting…", text];
}

/**
 * Links to the current view in each ensemble. Each ensemble has its own page, so credentials are not shared.
 */
export function EnsembleSwitcher({ gateway }: { gateway: GatewayInfo }): JSX.Element | null {
  if (gateway.ensembles.length < 2) return null;
  const { view } = route.value;
  const currentEnsembleNumber = Number(location.pathname.split("/").at(-2));
  return (
    <div class="gateway-choice">
      <nav class="frame-navigation" aria-label="Ensembles">
        {gateway.ensembles.map((name, i) => (
          <a
            key={i}
            href={`../${i + 1}/${buildHref(view)}`}
            aria-current={i + 1 === currentEnsembleNumber ? "true" : undefined}
          >
            {name}
          </a>
        ))}
      </nav>
      {!environment.value.isReadOnly && (
        <aside aria-label="Write target">
          Writes go to <b>{gateway.name}</b>
        </aside>
      )}
    </div>
  );
}
