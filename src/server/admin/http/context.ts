import type { CertificateAudience, LoadProgress } from "../../../core/metrics/healthChecks.ts";
import type { ServerView } from "../../../core/metrics/serverView.ts";
import type { MemoryState } from "../../../core/requests/limits/lowMemory.ts";
import type { ServerHooks } from "../../../core/requests/telemetry/hooks.ts";
import type { TraceMask } from "../../../core/requests/telemetry/requestTracing.ts";
import type { SnapshotRestoreApi } from "../../disk/snapshotAndRestore.ts";
import type { ClientListener } from "../../net/clientListener.ts";
import type { ElectionHistory } from "../../peers/electionHistory.ts";
import type { UnlistedObserver } from "../../peers/memberDeps.ts";
import type { ServerContext } from "../../runtime/context.ts";
import type { UsageByLimit } from "../../runtime/limits/memoryMonitor.ts";
import type { ServerAddress } from "../../runtime/serverAddress.ts";
import type { SessionHistory } from "../../runtime/sessionHistory.ts";

/** The components from which server health is computed. Reading them is cheap and has no side effects. */
export interface HealthSources {
  readonly context: Pick<ServerContext, "clock" | "config" | "lifecycle" | "stateMachines">;
  readonly clients: { readonly address: ServerAddress };
  readonly unlistedObserver?: { readonly waitingReason: string | null } | undefined;
  readonly disk: { readonly pendingSyncMs: number };
  readonly memoryMonitor: { readonly state: MemoryState; getUsageByLimit(): UsageByLimit };
  /**
   * Expiration times of this server's certificates, in ms since 1970. Infinity if there is no certificate.
   */
  getCertificateExpiries(): CertificateExpiries;
  /** Returns the progress of the current data load, or null if no data is being loaded. */
  getLoadProgress(): LoadProgress | null;
}

export type CertificateExpiries = Readonly<Record<CertificateAudience, number>>;

/** The parts of the server that HTTP route handlers can access. */
export interface AdminContext extends ServerContext {
  /**
   * Returns the monitoring view, or null while the server has no active role (standalone, leader, follower,
   * observer or read-only), such as during an election. During shutdown, the view's `mode` is null.
   */
  getView(): ServerView | null;
  readonly traceMask: TraceMask;
  /** Returns the inputs for `getReadiness` and `getLiveness`. */
  getHealthSources(): HealthSources;
  /** Admits clients that connect over WebSocket, and verifies client certificates. */
  readonly clients: Pick<ClientListener, "admit" | "certificateVerifier">;
  readonly hooks: ServerHooks;
  readonly sessionHistory: SessionHistory;
  /** The member's history of votes and roles. Empty on a standalone server. */
  readonly electionHistory: ElectionHistory;
  /** Takes and restores snapshots while the server is running. */
  readonly snapshotRestore: SnapshotRestoreApi;
  /**
   * Returns the fault controller's URL. Set only by a test hook, so zoo.cfg cannot enable fault injection.
   */
  readonly getFaultControllerUrl?: (() => string | undefined) | undefined;
  /** Present only if this server is run by `zabra observe`. */
  readonly unlistedObserver?:
    | Pick<
        UnlistedObserver,
        | "waitingReason"
        | "verificationProblem"
        | "verification"
        | "authErrorMessage"
        | "isPublicCommand"
        | "exportMetrics"
      >
    | undefined;
}
