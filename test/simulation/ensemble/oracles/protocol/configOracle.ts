import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import { ActivateInfo, PacketType } from "../../../../../protocol/records/quorum.ts";
import { getCounter, getEpoch } from "../../../../../protocol/zxidAndHex.ts";
import { QuorumConfig } from "../../../../../src/core/zab/quorum/quorumConfig.ts";
import { toHex } from "../reporter.ts";
import type { Member } from "./member.ts";

/** The offset of the type in a transaction's header. */
const txnTypeOffset = 28;

/**
 * Checks that the two ends of a connection store each configuration in time. A server that does not would
 * count the wrong quorum in its next election. See src/core/zab/README.md.
 */
export class ConfigOracle {
  readonly #learner: Member;
  readonly #master: Member;
  /** The latest reconfiguration that was proposed after NEWLEADER. */
  #proposedZxid: bigint | null = null;
  #hasNewLeader = false;
  #hasHandedOver = false;

  constructor(learner: Member, master: Member) {
    this.#learner = learner;
    this.#master = master;
  }

  onMasterPacket(type: number, zxid: bigint, data: Uint8Array | null): void {
    const master = this.#master;
    this.#hasNewLeader ||= type === PacketType.NEWLEADER;
    if (type === PacketType.COMMIT && this.#hasHandedOver)
      master.report(`committed ${toHex(zxid)} after it had designated another leader`);
    if (!this.#hasNewLeader || data === null || !master.cluster.settings.peer.reconfigEnabled) return;
    if (type === PacketType.NEWLEADER) this.#checkNewLeaderConfig(getEpoch(zxid), data);
    if (type === PacketType.PROPOSAL && new JuteReader(data, txnTypeOffset).readInt() === OpCode.reconfig) {
      this.#proposedZxid = zxid;
      if (!hasStored(master, zxid)) master.report(`proposed configuration ${toHex(zxid)} before storing it`);
    }
    const isActivation = type === PacketType.COMMITANDACTIVATE || type === PacketType.INFORMANDACTIVATE;
    if (isActivation && master.configs[0].version < zxid)
      master.report(`committed configuration ${toHex(zxid)} without activating it`);
    if (type === PacketType.COMMITANDACTIVATE)
      this.#hasHandedOver = ActivateInfo.decode(data).designatedLeader !== master.sid;
  }

  onLearnerPacket(type: number, zxid: bigint): void {
    const proposedZxid = this.#proposedZxid;
    if (type !== PacketType.ACK || getCounter(zxid) === 0 || proposedZxid === null || zxid < proposedZxid)
      return;
    this.#proposedZxid = null;
    if (!hasStored(this.#learner, proposedZxid))
      this.#learner.report(`acknowledged configuration ${toHex(proposedZxid)} before storing it`);
  }

  /** The learner activates this configuration on UPTODATE, which does not wait for a pending proposal. */
  #checkNewLeaderConfig(epoch: number, data: Uint8Array): void {
    const master = this.#master;
    const { version } = QuorumConfig.fromText(Buffer.from(data).toString());
    const isFromProposal = getEpoch(version) === epoch && getCounter(version) > 0;
    if (master.configs.length > 1 && version === master.configs[0].version)
      master.recordCase("syncs during a reconfiguration");
    if (isFromProposal && master.configs[0].version < version)
      master.reportDataLoss(`sent uncommitted configuration ${toHex(version)} in NEWLEADER`);
  }
}

function hasStored({ configs }: Member, zxid: bigint): boolean {
  return configs.some(({ version }) => version >= zxid);
}
