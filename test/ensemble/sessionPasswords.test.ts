import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { generateSessionPassword } from "../../src/core/jvm/sessionPassword.ts";
import { startServer, type StartedServer } from "../../src/index.ts";
import { waitFor } from "../harness/poll.ts";
import { Code, CreateFlags, RawClient } from "../harness/rawClient.ts";
import { TestEnsemble } from "./testEnsemble.ts";

type Credentials = Pick<RawClient, "sessionId" | "password">;

const prevented = { "zabra.protectSessions": false };
const guess = ({ sessionId }: Credentials): Credentials => ({
  sessionId,
  password: Buffer.from(generateSessionPassword(sessionId)),
});
const isSecret = (session: Credentials): boolean => !session.password.equals(guess(session).password);

describe("session passwords", function () {
  this.timeout(60_000);
  const clients: RawClient[] = [];
  afterEach(() => clients.splice(0).forEach((client) => client.close()));

  async function open(port: number): Promise<RawClient> {
    const client = await RawClient.openSession(port);
    clients.push(client);
    return client;
  }

  /** Returns null if the server does not accept the session. */
  async function resume(port: number, { sessionId, password }: Credentials): Promise<RawClient | null> {
    const client = await RawClient.open(port);
    clients.push(client);
    return (await client.connect(30_000, sessionId, password)) && client.timeoutMs > 0 ? client : null;
  }

  async function mustResume(port: number, session: Credentials): Promise<RawClient> {
    return (await resume(port, session)) ?? expect.fail("the session was not resumed");
  }

  describe("on a standalone server", () => {
    let dataDir: string;
    let server: StartedServer;
    beforeEach(async () => {
      dataDir = mkdtempSync(join(tmpdir(), "zabra-passwords-"));
      server = await startServer({ dataDir });
    });
    afterEach(async () => {
      await server.stop();
      rmSync(dataDir, { recursive: true });
    });

    async function restart(config = {}): Promise<void> {
      await server.stop();
      server = await startServer({ dataDir, config });
    }

    it("lets no other password take over a session, or disconnect it", async () => {
      const holder = await open(server.port);
      await holder.create("/lock", "", CreateFlags.ephemeral);
      for (const password of [guess(holder).password, Buffer.alloc(16), holder.password.subarray(0, 8)])
        expect(await resume(server.port, { sessionId: holder.sessionId, password })).to.equal(null);
      expect((await holder.ping()).err).to.equal(Code.ok);
      expect(await holder.exists("/lock")).to.equal(true);
    });

    it("does not take an invalid value of the setting for false", async () => {
      const outcome = await startServer({ config: { "zabra.protectSessions": "yes" } }).then(
        (other) => other.stop(),
        String,
      );
      expect(outcome).to.include("must be true or false");
    });

    it("has its own secret in memory", async () => {
      const memoryServer = await startServer();
      const session = await open(memoryServer.port);
      await memoryServer.stop();
      expect(isSecret(session)).to.equal(true);
    });

    it("keeps its secret through a restart, even if a cleanup has deleted the file", async () => {
      const session = await open(server.port);
      rmSync(join(dataDir, "version-2/sessionSecret"));
      await restart();
      expect(await resume(server.port, guess(session))).to.equal(null);
      expect((await mustResume(server.port, session)).password).to.deep.equal(session.password);
    });

    it("loses no session when the setting is added and removed", async () => {
      const session = await open(server.port);
      await restart(prevented);
      const earlierSessions = [await mustResume(server.port, session), await open(server.port)];
      expect(earlierSessions.map(isSecret)).to.deep.equal([false, false]);
      await restart();
      for (const earlier of earlierSessions) await mustResume(server.port, earlier);
      expect(isSecret(await open(server.port))).to.equal(true);
    });

    it("keeps the sessions with ZooKeeper's password if the secret is lost during a rollback", async () => {
      const session = await open(server.port);
      await restart(prevented);
      const reverted = await mustResume(server.port, session);
      await server.stop();
      rmSync(join(dataDir, "version-2/sessionSecret"));
      server = await startServer({ dataDir });
      await mustResume(server.port, reverted);
    });
  });

  describe("in an ensemble", () => {
    let ensemble: TestEnsemble;
    beforeEach(async () => void (ensemble = await TestEnsemble.create(4, [4])));
    afterEach(() => ensemble.close());

    const waitForPasswords = (areSecret: boolean): Promise<unknown> =>
      waitFor(
        "the switch",
        async () => {
          const sessions = await Promise.all(ensemble.members.map(({ port }) => open(port)));
          return sessions.every((session) => isSecret(session) === areSecret);
        },
        { timeoutMs: 30_000, intervalMs: 20 },
      );

    it("switches on with the last member, and off for a rollback, without losing a session", async () => {
      const [first, , , last] = ensemble.members;
      await ensemble.start(ensemble.members.slice(0, 3));
      const earlier = await open(first.port);
      expect(isSecret(earlier)).to.equal(false);
      await ensemble.start([last]);
      await waitForPasswords(true);
      const session = await open(first.port);
      for (const { port } of ensemble.members) {
        await (await open(port)).sync();
        expect(await resume(port, guess(session))).to.equal(null);
        for (const valid of [earlier, session])
          expect((await mustResume(port, valid)).password).to.deep.equal(valid.password);
      }

      await last.stop();
      await last.start(prevented);
      await waitFor(
        "the observer",
        () =>
          RawClient.openSession(last.port).then(
            (c) => clients.push(c) > 0,
            () => false,
          ),
        { timeoutMs: 30_000, intervalMs: 20 },
      );
      await waitForPasswords(false);
      const reverted = await mustResume(first.port, session);
      expect(isSecret(reverted)).to.equal(false);
      for (const { port } of ensemble.members) await mustResume(port, reverted);
    });

    it("writes a deleted secret again, and never logs it", async () => {
      await ensemble.start();
      await waitForPasswords(true);
      const file = join(ensemble.member(1).dir, "version-2/sessionSecret");
      const [, key] = /^key=(\w{64})$/m.exec(readFileSync(file, "utf8")) ?? expect.fail("no key");
      rmSync(file);
      await waitFor("the file", () => existsSync(file), { timeoutMs: 30_000, intervalMs: 20 });
      expect(readFileSync(file, "utf8")).to.include(key);
      expect(ensemble.members.flatMap(({ rawLogLines }) => rawLogLines).join()).not.to.include(key);
    });
  });
});
