import type { ConfigFiles } from "../../../src/core/zab/peer/configStore.ts";
import type { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";

/** The dynamic configuration files of one server. They persist across restarts. */
export class SimulatedConfigFiles implements ConfigFiles {
  committed: QuorumConfig;
  lastSeen: QuorumConfig | null = null;

  /** Called after a configuration is stored as committed. */
  readonly onCommitted?: (() => void) | undefined;

  constructor(committed: QuorumConfig, onCommitted?: () => void) {
    this.onCommitted = onCommitted;
    this.committed = committed;
  }

  saveProposed(config: QuorumConfig): void {
    this.lastSeen = config;
  }

  saveCommitted(config: QuorumConfig, supersedesProposed: boolean): void {
    this.committed = config;
    if (supersedesProposed) this.lastSeen = null;
    this.onCommitted?.();
  }
}
