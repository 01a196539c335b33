import { expect } from "chai";
import type { HistoryId } from "../../../../../protocol/records/election.ts";
import type { SessionSecret } from "../../../../../protocol/records/extensions.ts";
import { generateSessionPassword } from "../../../../../src/core/jvm/sessionPassword.ts";
import { SessionPasswords } from "../../../../../src/core/requests/sessions/sessionPasswords.ts";
import { readSessionSecret, writeSessionSecret } from "../../../../../src/core/storage/sessionSecretFile.ts";
import { SimulatedDisk } from "../../../../simulation/simulatedDisk.ts";
import { PasswordSwitch } from "../../../../../src/core/zab/peer/passwordSwitch.ts";
import { nodeHashFunctions } from "../../../../../src/node/hashFunctions.ts";
import { createConfig, stub } from "./fixtures.ts";

const key = new Uint8Array(32).fill(7);

function createPasswords(secret: SessionSecret | null, isAllowed = true): SessionPasswords {
  return Object.assign(new SessionPasswords(isAllowed, nodeHashFunctions, key), { secret });
}

const announce = (secretVersion: number | undefined) =>
  secretVersion === undefined ? {} : { secretVersion };

/** Creates server 1 of the members 1, 2 and 9. */
function createMember(version: number | null, isAllowed = true, isUnlisted = false) {
  const passwords = createPasswords(version === null ? null : { version, key }, isAllowed);
  const storedVersions: number[] = [];
  const messages: string[] = [];
  const clock = { monotonicMs: 0, wallMs: 0 };
  const config = createConfig("1,2,9:observer");
  const passwordSwitch = new PasswordSwitch(
    { sessionPasswords: isUnlisted ? null : passwords, timeouts: new Map() },
    stub({ committed: config, lastSeen: config }),
    stub({
      disk: { writeSessionSecret: (secret: SessionSecret) => storedVersions.push(secret.version) },
      report: (level: string, message: string) => messages.push(`${level}: ${message}`),
    }),
    clock,
  );
  return { clock, passwordSwitch, passwords, storedVersions, messages, config };
}

describe("PasswordSwitch", () => {
  const no = undefined;
  const decisions: [string, number | null, [bigint, number | undefined][], number[], RegExp?][] = [
    ["waits for an unknown member", 0, [[2n, 0]], []],
    [
      "decides nothing without a key",
      null,
      [
        [2n, 0],
        [9n, 0],
      ],
      [],
    ],
    [
      "switches on with the last member",
      0,
      [
        [2n, 0],
        [9n, 0],
      ],
      [1],
      /^info/,
    ],
    [
      "ignores an unlisted server",
      0,
      [
        [2n, 0],
        [9n, 0],
        [7n, no],
      ],
      [1],
      /^info/,
    ],
    ["stays on while a member is unknown", 1, [], []],
    [
      "stays off while a member objects",
      0,
      [
        [2n, 0],
        [9n, no],
      ],
      [],
    ],
    ["switches off for one member", 1, [[9n, no]], [2], /^warn.* on server 9$/],
    ["adopts a later switch that is off", 1, [[2n, 3]], [2], /^warn.* on a member$/],
  ];
  for (const [title, version, announcements, stored, message] of decisions)
    it(title, () => {
      const { passwordSwitch, storedVersions, messages } = createMember(version);
      for (const [sid, announced] of announcements)
        passwordSwitch.onNotification(sid, announce(announced), true);
      expect([passwordSwitch.decide(1n), passwordSwitch.decide(1n)]).to.deep.equal([
        stored.length > 0,
        false,
      ]);
      expect(storedVersions).to.deep.equal(stored);
      expect(messages.join()).to.match(message ?? /^$/);
    });

  it("switches off for its own setting, which it announces", () => {
    const { passwordSwitch, storedVersions } = createMember(1, false);
    passwordSwitch.decide(1n);
    expect([storedVersions, passwordSwitch.announcedVersion]).to.deep.equal([[2], undefined]);
    expect([3, null].map((version) => createMember(version).passwordSwitch.announcedVersion)).to.deep.equal([
      3, 0,
    ]);
  });

  it("takes an offered secret, or creates one, only if it has no key", () => {
    const storedVersions = [null, 1].flatMap((version) =>
      [true, false].map((isOffered) => {
        const member = createMember(version);
        if (isOffered) member.passwordSwitch.onOffer({ version: 5, key });
        member.passwordSwitch.ensureKey();
        return member.storedVersions;
      }),
    );
    expect(storedVersions).to.deep.equal([[5], [0], [], []]);
  });

  it("does not switch a secret that has no key", () => {
    const { passwordSwitch } = createMember(null, false);
    passwordSwitch.adopt({ version: 1, key: null });
    expect(passwordSwitch.decide(1n)).to.equal(false);
  });

  it("ignores the version of another history", () => {
    const { passwordSwitch } = createMember(1);
    passwordSwitch.onNotification(2n, announce(8), false);
    expect(passwordSwitch.decide(1n)).to.equal(false);
  });

  it("forgets only an unlisted server with its connection", () => {
    const { passwordSwitch, config, storedVersions } = createMember(0);
    for (const sid of [2n, 9n, 7n]) passwordSwitch.onNotification(sid, announce(sid === 7n ? no : 0), true);
    for (const sid of [2n, 7n]) passwordSwitch.onConnectionLost(sid);
    passwordSwitch.decide(1n);
    Object.assign(config, { servers: createConfig("1,2,7").servers });
    passwordSwitch.decide(1n);
    expect(storedVersions).to.deep.equal([1]);
  });

  it("does not switch on while a voter is down, but does while an observer is", () => {
    const { passwordSwitch } = createMember(0);
    for (const sid of [2n, 9n]) passwordSwitch.onNotification(sid, announce(0), true);
    expect([2n, 9n].map((down) => passwordSwitch.decide(1n, (sid) => sid === down))).to.deep.equal([
      false,
      true,
    ]);
  });

  it("stores a copy of the leader's secret once", () => {
    const { passwordSwitch, passwords, storedVersions, messages } = createMember(1);
    for (let i = 0; i < 2; i++) passwordSwitch.adopt({ version: 3, key });
    expect([storedVersions, messages]).to.deep.equal([[3], []]);
    expect(passwords.secret?.key).to.deep.equal(key);
    expect(passwords.secret?.key).not.to.equal(key);
  });

  it("switches off, and keeps its key, under a leader without a secret", () => {
    const { passwordSwitch, passwords, messages } = createMember(1);
    for (let i = 0; i < 2; i++) passwordSwitch.adopt(null);
    expect([passwords.secret, messages.length]).to.deep.equal([{ version: 2, key }, 1]);
  });

  it("sends the key to followers and listed observers only", () => {
    const { passwordSwitch } = createMember(1);
    const learners = [
      [7n, true],
      [9n, false],
      [7n, false],
    ] as const;
    const keys = learners.map(
      ([sid, isParticipant]) => passwordSwitch.getSecret({ sid, isParticipant })?.key,
    );
    expect(keys).to.deep.equal([key, key, null]);
    expect(createMember(null).passwordSwitch.getSecret({ sid: 7n, isParticipant: false })).to.equal(null);
  });

  it("stores nothing on an unlisted observer", () => {
    const { passwordSwitch, storedVersions } = createMember(1, true, true);
    passwordSwitch.adopt({ version: 3, key: null });
    passwordSwitch.store();
    expect(storedVersions).to.deep.equal([]);
  });
});

describe("SessionPasswords", () => {
  const plainId = 0x0100_0027_92b5_0001n;
  const markedId = 0x01e0_0027_92b5_0001n;
  const enabled = createPasswords({ version: 1, key });
  const secretPassword = enabled.getPassword(markedId);

  it("derives the specified password", () => {
    const input = Buffer.concat([key, Buffer.from("01e0002792b50001", "hex")]);
    expect(enabled.markSessionId(plainId)).to.equal(markedId);
    expect(secretPassword).to.deep.equal(nodeHashFunctions.digest("SHA-256", input).subarray(0, 16));
  });

  it("keeps a server ID above 127", () => {
    expect(enabled.markSessionId(BigInt.asIntN(64, 0xc800n << 48n))).to.equal(
      BigInt.asIntN(64, 0xc8e0n << 48n),
    );
  });

  const states: [string, SessionSecret | null, string[]][] = [
    ["on", { version: 1, key }, ["valid", "unverified", "wrong"]],
    ["about to be switched on", { version: 0, key }, ["valid", "unverified", "wrong"]],
    ["switched off", { version: 2, key }, ["valid", "valid", "wrong"]],
    ["switched on again", { version: 3, key }, ["valid", "valid", "wrong"]],
    ["on without a key", { version: 1, key: null }, ["unverified", "unverified", "unverified"]],
    ["unknown", null, ["unverified", "valid", "unverified"]],
  ];
  for (const [title, secret, verdicts] of states)
    it(`verifies the secret, ZooKeeper's and a wrong password while secret passwords are ${title}`, () => {
      const passwords = createPasswords(secret);
      const candidates = [secretPassword, generateSessionPassword(markedId), new Uint8Array(16)];
      expect(candidates.map((password) => passwords.verify(markedId, password))).to.deep.equal(verdicts);
      expect(passwords.verify(plainId, generateSessionPassword(plainId))).to.equal("valid");
      expect(passwords.verify(plainId, null)).to.equal("wrong");
    });

  it("marks no session without a key", () => {
    expect(createPasswords({ version: 1, key: null }).markSessionId(plainId)).to.equal(plainId);
  });

  describe("after another server's election", () => {
    const history = stub<HistoryId>();

    it("waits for the rest of the grace, but only for a leader that announces nothing", () => {
      const { passwordSwitch, clock, messages } = createMember(1);
      const getDelayMs = (notification: object): number => {
        passwordSwitch.onNotification(2n, notification, true);
        return passwordSwitch.getJoinDelayMs(2n, 9000);
      };
      expect([{ secretVersion: 1 }, { history }].map(getDelayMs)).to.deep.equal([0, 0]);
      expect(getDelayMs({})).to.equal(9000);
      expect(getDelayMs({ history })).to.equal(0);
      clock.monotonicMs = 8000;
      expect(getDelayMs({})).to.equal(1000);
      clock.monotonicMs = 9000;
      expect(getDelayMs({})).to.equal(0);
      expect(messages.filter((message) => message.includes("before joining"))).to.have.length(2);
    });

    it("counts from its start if the switch went off before that", () => {
      const { passwordSwitch, clock } = createMember(2);
      clock.monotonicMs = 2000;
      passwordSwitch.onNotification(2n, {}, true);
      expect(passwordSwitch.getJoinDelayMs(2n, 9000)).to.equal(7000);
    });

    it("stores the end of the grace once, and does not wait after a later restart", async () => {
      const { passwordSwitch, passwords, storedVersions, clock } = createMember(2);
      const storedCounts = [8999, 9000, 9001].map((nowMs) => {
        clock.monotonicMs = nowMs;
        passwordSwitch.tick(9000);
        passwordSwitch.adopt({ version: 2, key });
        return storedVersions.length;
      });
      expect(storedCounts).to.deep.equal([0, 1, 1]);
      const disk = new SimulatedDisk();
      await disk.makeDirectory("/data");
      await writeSessionSecret(disk, "/data", passwords.secret ?? expect.fail("no secret"));
      const data = { sessionPasswords: createPasswords(await readSessionSecret(disk, "/data")) };
      const restarted = new PasswordSwitch(stub(data), stub(), stub(), clock);
      restarted.onNotification(2n, {}, true);
      expect(restarted.getJoinDelayMs(2n, 9000)).to.equal(0);
    });

    it("stores no end of the grace while secret passwords are on, or have never been", () => {
      for (const version of [null, 0, 1]) {
        const { passwordSwitch, storedVersions, clock } = createMember(version);
        clock.monotonicMs = 9000;
        passwordSwitch.tick(9000);
        expect(storedVersions).to.deep.equal([]);
      }
    });

    it("waits after a switch that it has missed, but not if there has been none", () => {
      const delaysMs = [0, 2].map((version) => {
        const { passwordSwitch } = createMember(null);
        passwordSwitch.adopt({ version, key });
        passwordSwitch.onNotification(2n, {}, true);
        return passwordSwitch.getJoinDelayMs(2n, 9000);
      });
      expect(delaysMs).to.deep.equal([0, 9000]);
    });
  });
});
