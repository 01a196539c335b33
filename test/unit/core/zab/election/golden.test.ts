import { readFileSync } from "node:fs";
import { expect } from "chai";
import { noVote, Notification, PeerState } from "../../../../../protocol/records/election.ts";
import { FastLeaderElection } from "../../../../../src/core/zab/election/fastLeaderElection.ts";
import { decodeNotification } from "../../../../../src/core/zab/election/notifications.ts";
import { VoterTable } from "../../../../../src/core/zab/election/voters.ts";
import { defaultEnsembleConfig } from "../../../../harness/defaultOptions.ts";
import { createMajorityConfig } from "./simulatedEnsemble.ts";

/** A notification recorded between ZooKeeper servers. */
interface Frame {
  readonly ms: number;
  readonly from: bigint;
  readonly to: bigint;
  readonly body: Buffer;
}

interface RecordedLine {
  readonly ms: number;
  readonly from: number;
  readonly to: number;
  readonly type?: string;
  readonly hex: string;
}

const lengthPrefixBytes = 4;

function loadNotifications(recording: string): Frame[] {
  const url = new URL(`../../../../golden/peer/${recording}.jsonl`, import.meta.url);
  const lines = readFileSync(url, "utf8").trimEnd().split("\n").slice(1);
  return lines
    .map((line) => JSON.parse(line) as RecordedLine)
    .filter(({ type }) => type === "NOTIFICATION")
    .map(({ ms, from, to, hex }) => ({
      ms,
      from: BigInt(from),
      to: BigInt(to),
      body: Buffer.from(hex, "hex").subarray(lengthPrefixBytes),
    }));
}

/** Returns the IDs of the voters in a configuration string. */
function parseVoterIds(config: string): bigint[] {
  return [...config.matchAll(/server\.(\d+)=[^\n]*:participant/g)].map(([, sid]) => BigInt(sid));
}

/**
 * Replays the recording with `FastLeaderElection` acting as server `sid`. Returns the messages sent, grouped
 * by recipient, and the decisions made.
 */
function replayElection(
  frames: readonly Frame[],
  sid: bigint,
): { sent: Map<bigint, string[]>; decisions: string[] } {
  const firstSentFrame = frames.find(({ from }) => from === sid);
  if (firstSentFrame === undefined) throw new Error(`the recording has no notification from server ${sid}`);
  const firstNotification = Notification.decode(firstSentFrame.body);
  const config = {
    ...createMajorityConfig(parseVoterIds(firstNotification.config)),
    text: firstNotification.config,
  };
  const isParticipant = firstNotification.leader !== noVote;
  const electionState = {
    sid,
    isParticipant,
    lastLoggedZxid: isParticipant ? firstNotification.zxid : 0n,
    currentEpoch: isParticipant ? firstNotification.peerEpoch : 0n,
    dataLoss: firstNotification.peerEpoch > 0n ? null : "empty",
  } as const;
  const sentBySid = new Map<bigint, string[]>();
  const decisions: string[] = [];
  const configs = { committed: config, lastSeen: null };
  const election = new FastLeaderElection(
    new VoterTable(),
    electionState,
    configs,
    {
      send: (to, notification) => {
        const hex = Buffer.from(Notification.encode(notification)).toString("hex");
        sentBySid.set(to, [...(sentBySid.get(to) ?? []), hex]);
      },
      onDecided: (state, { leader }) => decisions.push(`${state} ${leader}`),
      adoptConfig: () => {},
      onVoterLooking: () => {},
      onSuspectCandidacy: () => {},
    },
    defaultEnsembleConfig,
  );
  const relevantFrames = frames.filter(({ from, to }) => from === sid || to === sid);
  election.startElection(electionState, configs, relevantFrames[0].ms);
  for (const { ms, from, to, body } of relevantFrames) {
    election.tick(ms);
    if (to === sid)
      election.handleNotification(from, decodeNotification(Notification.decode(body), null), ms);
  }
  election.tick((relevantFrames.at(-1)?.ms ?? 0) + 1000);
  return { sent: sentBySid, decisions };
}

/**
 * Returns whether `expected` is a subsequence of `actual`, ignoring consecutive duplicates. An exact
 * comparison would fail because ZooKeeper replaces queued messages with newer ones and may resend the last
 * message.
 */
function isSubsequence(expected: readonly string[], actual: readonly string[]): boolean {
  let index = 0;
  for (const [i, message] of expected.entries()) {
    if (message === expected[i - 1]) continue;
    while (index < actual.length && actual[index] !== message) index++;
    if (index++ === actual.length) return false;
  }
  return true;
}

const recordings = [
  { name: "fresh3", sids: [1n, 2n, 3n], leader: 3n },
  { name: "multiaddr", sids: [1n, 2n, 3n], leader: 3n },
  { name: "observer", sids: [1n, 2n, 3n, 4n], leader: 2n },
  { name: "diff", sids: [1n], leader: 3n },
  { name: "snap", sids: [1n], leader: 3n },
  { name: "trunc", sids: [3n], leader: 2n },
];

describe("FastLeaderElection with recorded ZooKeeper elections", () => {
  for (const { name, sids, leader } of recordings) {
    it(`sends the same notifications and elects the same leader (${name})`, () => {
      const frames = loadNotifications(name);
      for (const sid of sids) {
        const { sent: sentBySid, decisions } = replayElection(frames, sid);
        const lastDecision = decisions.at(-1) ?? "nothing";
        const roles = leader === sid ? [PeerState.LEADING] : [PeerState.FOLLOWING, PeerState.OBSERVING];
        expect(
          roles.map((role) => `${role} ${leader}`),
          `${name}, server ${sid}`,
        ).to.include(lastDecision);
        for (const to of new Set(frames.filter(({ from }) => from === sid).map((frame) => frame.to))) {
          const recordedFrames = frames.filter((frame) => frame.from === sid && frame.to === to);
          const recordedHex = recordedFrames.map(({ body }) => body.toString("hex"));
          expect(
            isSubsequence(recordedHex, sentBySid.get(to) ?? []),
            `${name}, server ${sid} to ${to}`,
          ).to.equal(true);
        }
      }
    });
  }
});
