import type { ServerView } from "../../../core/metrics/serverView.ts";
import type { ServerHooks } from "../../../core/requests/telemetry/hooks.ts";
import type { TraceMask } from "../../../core/requests/telemetry/requestTracing.ts";
import type { SnapshotRestoreApi } from "../../disk/snapshotAndRestore.ts";
import type { ClientListener } from "../../net/clientListener.ts";
import type { ElectionHistory } from "../../peers/electionHistory.ts";
import type { UnlistedObserver } from "../../peers/memberDeps.ts";
import type { ServerContext } from "../../runtime/context.ts";
import type { SessionHistory } from "../../runtime/sessionHistory.ts";
import type { HealthSources } from "../status/health.ts";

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
