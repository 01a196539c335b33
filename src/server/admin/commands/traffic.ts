import { getHotPaths, getTopClients } from "../../../core/metrics/trafficReport.ts";
import { findListablePath } from "../../../core/requests/listablePath.ts";
import { toJsonFields } from "../json.ts";
import type { Command } from "./commandDefinition.ts";

export const trafficCommands: readonly Command[] = [
  {
    names: ["hot_paths"],
    description:
      "Lists the paths on which this server's clients caused the most load in the last five minutes. " +
      "Without credentials, a znode that is not publicly listable is attributed to its nearest listable " +
      "ancestor. Specific to Zabra.",
    response: {
      description:
        "`seconds` (the period) and the totals `reads`, `writes`, `read_bytes` and `written_bytes`. The " +
        "arrays `paths` and `subtrees` have up to 20 elements each, with `path` and the same four counts.",
    },
    hasOptionalAuth: true,
    runWhenServing(view, { principal, context }) {
      const { core } = context.stateMachines;
      const toVisiblePath =
        principal !== null || core === null ? undefined : (path: string) => findListablePath(path, core);
      return toJsonFields(getHotPaths(view, toVisiblePath));
    },
  },
  {
    names: ["top_clients"],
    description:
      "Lists this server's clients that caused the most load in the last five minutes. Specific to Zabra.",
    response: {
      description:
        "`seconds` (the period) and the totals `reads`, `writes`, `read_bytes` and `written_bytes`. The " +
        "arrays `addresses` and `sessions` have up to 20 elements each, with `address`, the same four " +
        "counts, and `session` for a session.",
    },
    runWhenServing: (view) => toJsonFields(getTopClients(view)),
  },
];
