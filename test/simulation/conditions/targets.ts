import { readdirSync } from "node:fs";
import type { Target } from "./instrumenter.ts";

function listFiles(directory: string, suffix: string): string[] {
  return readdirSync(directory)
    .filter((name) => name.endsWith(suffix))
    .map((name) => `${directory}/${name}`);
}

export const targets: readonly Target[] = [
  ...listFiles("src/core/zab/election", ".ts").map((file) => ({ file })),
  { file: "src/core/zab/leader/epochAgreement.ts" },
  { file: "src/core/storage/logTrust.ts" },
  { file: "src/core/storage/logDirectoryId.ts" },
  { file: "src/core/storage/finalSnapshot.ts", filter: /^(readShutdown|readShutdownZxid|isInNewestLog):/ },
  {
    file: "src/core/storage/startupRecovery.ts",
    filter: /^recover:.*(shutdown|finalSnapshot|hasLostLogs|verdict)/,
  },
  ...listFiles("src/core/zab/peer", ".ts").map((file) => ({ file })),
];

/** Deterministic tests only. A random run that kills a mutant today may miss it after any change. */
export const testFiles: readonly string[] = [
  "test/scenarios/election/electionScenarios.test.ts",
  ...listFiles("test/unit/core/zab/election", ".test.ts").filter((file) => !file.includes("convergence")),
  ...listFiles("test/unit/core/zab/peer", ".test.ts").filter((file) => !file.includes("arbitrary")),
  "test/unit/core/zab/leader/epochAgreement.test.ts",
  "test/unit/core/zab/leader/leader.test.ts",
  "test/unit/core/zab/leader/reconfig.test.ts",
  "test/unit/core/zab/quorum/oracle.test.ts",
  "test/unit/core/storage/finalSnapshot.test.ts",
  "test/unit/core/storage/logDirectory.test.ts",
  "test/unit/core/storage/logDirectoryId.test.ts",
  "test/unit/core/storage/logTrust.test.ts",
  "test/unit/core/storage/recoveryAfterShutdown.test.ts",
  "test/unit/core/storage/startupRecovery.test.ts",
  "test/simulation/election.test.ts",
  "test/simulation/memberRestart.test.ts",
];
