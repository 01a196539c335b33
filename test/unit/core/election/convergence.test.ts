import { expect } from "chai";
import { SeededRandom } from "../../../simulation/random.ts";
import { majorityOf, SimulatedVoters, type Voter } from "./simulatedVoters.ts";

const seeds = Array.from({ length: 100 }, (_, i) => i + 1);
const settleMsMax = 60_000;

function fresh(seed: number, size: number): { net: SimulatedVoters; random: SeededRandom } {
  const random = new SeededRandom(seed);
  const sids = Array.from({ length: size }, (_, i) => BigInt(i + 1));
  const net = new SimulatedVoters(random, majorityOf(sids));
  for (const sid of sids) net.add(sid, BigInt(random.below(4)), BigInt(random.below(2)));
  return { net, random };
}

function best(voters: readonly Voter[]): Voter {
  return [...voters].sort((a, b) =>
    a.epoch !== b.epoch
      ? Number(b.epoch - a.epoch)
      : a.zxid !== b.zxid
        ? Number(b.zxid - a.zxid)
        : Number(b.sid - a.sid),
  )[0];
}

describe("leader election with multiple servers", () => {
  it("elects the best candidate when all servers start together", () => {
    for (const seed of seeds) {
      const { net } = fresh(seed, 5);
      for (const voter of net.voters) net.start(voter);
      expect(
        net.run(settleMsMax, () => net.isSettled()),
        `seed ${seed}`,
      ).to.equal(true);
      expect(net.leaders(), `seed ${seed}`).to.deep.equal([best(net.voters)]);
    }
  });

  it("keeps the current leader when servers join late, even if they are better candidates", () => {
    for (const seed of seeds) {
      const { net } = fresh(seed, 5);
      const early = net.voters.slice(0, 3);
      // A server that has never synchronized would wait for the servers that start late.
      for (const voter of net.voters) voter.epoch++;
      for (const voter of early) net.start(voter);
      expect(
        net.run(settleMsMax, () => net.isSettled()),
        `seed ${seed}`,
      ).to.equal(true);
      const [leader] = net.leaders();
      for (const voter of net.voters.slice(3)) net.start(voter);
      expect(
        net.run(settleMsMax, () => net.isSettled()),
        `seed ${seed}`,
      ).to.equal(true);
      expect(net.leaders(), `seed ${seed}`).to.deep.equal([leader]);
    }
  });

  it("elects a server with a digest mismatch only if no server has an intact tree", () => {
    let mismatchLeaderCount = 0;
    for (const seed of seeds) {
      const { net, random } = fresh(seed, 5);
      for (const voter of net.voters) {
        voter.zxid++;
        voter.epoch++;
        voter.isInDoubt = random.chance(0.6);
        net.start(voter);
      }
      const good = net.voters.filter(({ isInDoubt }) => !isInDoubt);
      const isSettled = net.run(settleMsMax, () => net.isSettled());
      const hasCandidate = good.length === 0 || good.length >= 3 || !best(net.voters).isInDoubt;
      if (hasCandidate) expect(isSettled, `seed ${seed}`).to.equal(true);
      if (!net.leaders().some(({ isInDoubt }) => isInDoubt)) continue;
      mismatchLeaderCount++;
      expect(good, `seed ${seed}`).to.deep.equal([]);
    }
    expect(mismatchLeaderCount).to.be.above(0);
  });

  it("preserves a committed write if part of its quorum is wiped and the rest starts late", () => {
    for (const seed of seeds) {
      const { net, random } = fresh(seed, 3 + (seed % 3));
      const { voters } = net;
      const first = random.below(voters.length);
      const rotated = [...voters.slice(first), ...voters.slice(0, first)];
      const quorum = rotated.slice(0, (voters.length >> 1) + 1);
      const emptied = quorum.slice(0, 1 + random.below(quorum.length - 1));
      const holders = quorum.slice(emptied.length);
      for (const voter of voters)
        Object.assign(voter, { epoch: 1n, zxid: holders.includes(voter) ? 9n : 5n });
      for (const voter of emptied) Object.assign(voter, { epoch: 0n, zxid: 0n });
      for (const voter of voters) if (!holders.includes(voter)) net.start(voter);
      const hasDecision = (): boolean => voters.some(({ decision }) => decision !== null);
      expect(net.run(10_000, hasDecision), `seed ${seed}`).to.equal(false);
      for (const voter of holders) net.start(voter);
      expect(
        net.run(settleMsMax, () => net.isSettled()),
        `seed ${seed}`,
      ).to.equal(true);
      expect(net.leaders()[0].zxid, `seed ${seed}`).to.equal(9n);
    }
  });

  it("notifies an observer of the elected leader", () => {
    const { net } = fresh(7, 3);
    const observer = net.add(50n, 0n, 0n, false);
    for (const voter of net.voters) net.start(voter);
    expect(net.run(settleMsMax, () => net.isSettled())).to.equal(true);
    expect(observer.decision?.leader).to.equal(net.leaders()[0].sid);
  });

  it("elects no leader without a quorum", () => {
    const { net } = fresh(3, 5);
    for (const voter of net.voters.slice(0, 2)) net.start(voter);
    net.run(settleMsMax);
    expect(net.leaders()).to.deep.equal([]);
  });

  it("converges on one leader after message loss, partitions, crashes and restarts stop", () => {
    for (const seed of seeds) {
      const { net, random } = fresh(seed, 3 + 2 * (seed % 2));
      for (const voter of net.voters) net.start(voter);
      net.loss = 0.2;
      net.delayMsMax = 300;
      for (let i = 0; i < 20; i++) {
        net.run(random.below(1500));
        disturb(net, random);
      }
      net.loss = 0;
      net.delayMsMax = 20;
      net.healAll();
      for (const voter of net.voters) if (!voter.isUp) net.start(voter);
      expect(
        net.run(settleMsMax, () => net.isSettled()),
        `seed ${seed}`,
      ).to.equal(true);
      expect(net.leaders().length, `seed ${seed}`).to.equal(1);
    }
  });
});

function disturb(net: SimulatedVoters, random: SeededRandom): void {
  const voter = net.voters[random.below(net.voters.length)];
  const other = net.voters[random.below(net.voters.length)];
  switch (random.below(5)) {
    case 0:
      if (voter.isUp) net.stop(voter);
      return;
    case 1:
      if (!voter.isUp) net.start(voter);
      return;
    case 2:
      net.cut(voter.sid, other.sid);
      return;
    case 3:
      net.healAll();
      return;
    case 4:
      voter.zxid++;
  }
}
