import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { withQuotaRoot } from "../../client/subtree/systemPaths.ts";
import { createZnodeSource } from "../../client/subtree/znodeSource.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { toConnectionArgs } from "../connection/options.ts";
import { redactSource } from "../storedData/downloadSnapshot.ts";
import { formatLocalTime, parseRecoveryTarget } from "../storedData/pointInTime.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import { reconcile } from "../transfer/applyImportOrRestore.ts";
import {
  awaitReadOnlyStep,
  closeConnection,
  createStopSignal,
  openInterruptibleConnection,
} from "../transfer/interruption.ts";
import { loadState } from "../transfer/loadAndVerifyBackup.ts";
import { parseMaxSequenceSkips, parsePathOption, rejectChroot } from "../transfer/options.ts";
import { createSubtreeFilter, readServerTree } from "../transfer/readServerTree.ts";
import { isEmptyTree } from "./catalog/histories.ts";

function rejectSource(reason: string): never {
  throw new ZabraError(reason, "Nothing was restored; use --force to restore anyway", { code: "FAILED" });
}

/** Implements `zabra restore`. Resolves with the exit code. */
export async function runRestore({ values, positionals, tokens }: ArgumentsOf<"restore">): Promise<ExitCode> {
  const connectionArgs = toConnectionArgs(tokens);
  const [location] = positionals;
  rejectChroot(connectionArgs);
  const path = parsePathOption(values.path);
  const { logs, yes, force } = values;
  const maxSequenceSkips = parseMaxSequenceSkips(values.sequenceMax);
  const target = parseRecoveryTarget(values.zxid, values.time);
  const signal = createStopSignal();
  // With --yes, the user cannot react to a warning before the data is overwritten, so treat a suspect source
  // as an error.
  const onSuspect = yes && !force ? rejectSource : undefined;
  const state = await withProgress(`reading ${redactSource(location)}`, () =>
    awaitReadOnlyStep(loadState({ location, logs, until: target, connectionArgs }, onSuspect), signal),
  );
  const { tree, zxid, lastChangeMs } = state;
  const sourceLabel = `${redactSource(location)} at ${formatHex(zxid)}`;
  if (!createZnodeSource(tree).isPersistent(path))
    throw new ZabraError(
      `${sourceLabel} has no ${tree.find(path) === noNode ? "" : "persistent "}znode ${path}`,
      "check --path, or specify an older backup",
      { code: "FAILED" },
    );
  if (path === "/" && !force && isEmptyTree(tree))
    rejectSource(
      `${sourceLabel} is empty, so restoring it would only delete znodes; specify a backup that ` +
        "contains data",
    );
  const lastChangeNote = lastChangeMs === 0 ? "" : `, last changed at ${formatLocalTime(lastChangeMs)}`;
  process.stderr.write(`${formatCount(tree.nodeCount)} znodes up to ${formatHex(zxid)}${lastChangeNote}\n`);
  const zk = await openInterruptibleConnection(connectionArgs, signal);
  try {
    return await reconcile(
      zk,
      { tree, path, shouldPrune: true, isAncestorOnly: () => false },
      {
        skipConfirmation: yes,
        maxSequenceSkips,
        signal,
        readTree: () =>
          withProgress("reading znodes from the server", () =>
            readServerTree(zk, createSubtreeFilter(withQuotaRoot(path)), signal),
          ),
      },
    );
  } finally {
    await closeConnection(zk);
  }
}
