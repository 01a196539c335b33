import type { Taps } from "../../core/server/telemetry/taps.ts";
import type { ServerView } from "../../core/stats/serverView.ts";
import type { TraceMask } from "../../core/stats/traceMask.ts";
import type { LiveData } from "../disk/liveData.ts";
import type { ClientDoor } from "../net/clientDoor.ts";
import type { Guest } from "../quorum/guest.ts";
import type { MemberLog } from "../quorum/memberLog.ts";
import type { HealthSources } from "../views/healthAnswer.ts";
import type { ServerContext } from "../running/serverContext.ts";

/** What the HTTP ports may know of a server. */
export interface OperationsSource extends ServerContext {
  /**
   * Operators' view of the present role. Null while this server has no role, for example during an election.
   * While a server stops, the view is still there, but its `mode` is null.
   */
  view(): ServerView | null;
  readonly traceMask: TraceMask;
  /** What `readiness` and `liveness` look at. */
  health(): HealthSources;
  /** Clients that come over WebSocket. */
  readonly clients: Pick<ClientDoor, "admit">;
  readonly taps: Taps;
  /** Votes and roles of a member. Empty on a lone server. */
  readonly memberLog: MemberLog;
  /** Snapshot and restore while the server runs. */
  readonly liveData: LiveData;
  /** Missing unless `zabra observe` runs this server. */
  readonly guest?:
    | Pick<
        Guest,
        "waitingReason" | "proofConcern" | "proof" | "loginError" | "isPublicCommand" | "exportMetrics"
      >
    | undefined;
}
