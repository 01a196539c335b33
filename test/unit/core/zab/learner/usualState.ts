import { zxidOf } from "../../../../../protocol/longs.ts";
import type { LearnerState } from "../../../../../src/core/zab/learner/syncingLearner.ts";

/** The state of a voter in epoch 1 that has logged two transactions from that epoch. */
export const usual: LearnerState = {
  sid: 1n,
  isParticipant: true,
  acceptedEpoch: 1,
  currentEpoch: 1,
  lastLoggedZxid: zxidOf(1, 2),
  configVersion: 0n,
  needsSnapshot: false,
  leader: { currentEpoch: 1, lastZxid: zxidOf(1, 2) },
};
