import type { QuorumPeer } from "../../../../../src/core/zab/peer/quorumPeer.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";

/**
 * Checks that a restart would find every configuration that the member has acted on. The other oracles count
 * quorums by the stored configurations, so they cannot notice that one is missing.
 */
export function checkStoredConfigs(member: Member, peer: QuorumPeer): void {
  const { process, cluster } = member;
  const files = cluster.storedConfigs.get(member.sid);
  if (files === undefined || !cluster.settings.peer.reconfigEnabled) return;
  const setLastSeenConfig = peer.setLastSeenConfig.bind(peer);
  peer.setLastSeenConfig = (config) => {
    setLastSeenConfig(config);
    if (files.lastSeen?.version !== config.version && files.committed.version !== config.version)
      member.report(`did not store the proposed configuration ${toHex(config.version)}`);
  };
  let { committed, lastSeen } = files;
  const handleInput = process.handleInput.bind(process);
  process.handleInput = (callback) => {
    handleInput(callback);
    const { version } = files.committed;
    if (peer.config.version !== version || version < committed.version)
      member.report(
        `uses configuration ${toHex(peer.config.version)}, and has stored ${toHex(version)} after ` +
          toHex(committed.version),
      );
    if (files.lastSeen === null && lastSeen !== null && lastSeen.version > version)
      member.report(`deleted the proposed configuration ${toHex(lastSeen.version)}`);
    ({ committed, lastSeen } = files);
  };
}
