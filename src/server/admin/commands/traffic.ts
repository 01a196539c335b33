import { getHotPaths, getTopClients } from "../../../core/metrics/trafficReport.ts";
import { findListablePath } from "../../../core/requests/listablePath.ts";
import { toJsonFields } from "../json.ts";
import type { Command } from "./commandDefinition.ts";

export const trafficCommands: readonly Command[] = [
  /**
   * Reports the paths that generated the most load in the last few minutes. Unauthenticated clients see only
   * paths that anyone can list. ZooKeeper has no equivalent command.
   */
  {
    names: ["hot_paths"],
    hasOptionalAuth: true,
    runWhenServing(view, { principal, context }) {
      const { core } = context.stateMachines;
      const toVisiblePath =
        principal !== null || core === null ? undefined : (path: string) => findListablePath(path, core);
      return toJsonFields(getHotPaths(view, toVisiblePath));
    },
  },
  /**
   * Reports the clients that generated the most load in the last few minutes. ZooKeeper has no equivalent
   * command.
   */
  {
    names: ["top_clients"],
    runWhenServing: (view) => toJsonFields(getTopClients(view)),
  },
];
