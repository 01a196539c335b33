import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { expect } from "chai";
import type { GssResult, GssStep } from "../../../../src/core/auth/sasl/gssStep.ts";
import {
  QuorumKerberos,
  type KerberosSide,
  type QuorumKerberosOptions,
} from "../../../../src/server/peers/quorumKerberos.ts";
import { QuorumSasl } from "../../../../src/server/peers/quorumSasl.ts";

/** A fake Kerberos that trusts every peer. The first token identifies the parties by name. */
class Believer implements KerberosSide {
  readonly principal: string;
  readonly targets: string[] = [];
  endedCount = 0;
  forgottenCount = 0;

  constructor(principal: string) {
    this.principal = principal;
  }

  begin(target = ""): ReturnType<KerberosSide["begin"]> {
    if (target !== "") this.targets.push(target);
    return {
      step: (step, done) => void setImmediate(() => done(this.#call(step))),
      end: () => void this.endedCount++,
    };
  }

  #call({ call, bytes }: GssStep): GssResult {
    if (call === "initiate")
      return bytes.length === 0
        ? { ok: true, bytes: Buffer.from(this.principal), peer: null }
        : { ok: true, bytes: new Uint8Array(0), peer: "known" };
    const peer = call === "accept" ? Buffer.from(bytes).toString() : null;
    return { ok: true, bytes: call === "accept" ? Buffer.from("known") : bytes, peer };
  }

  forgetTickets(): void {
    this.forgottenCount++;
  }

  close(): void {}
}

/** A fake Kerberos whose KDC never responds. */
class Silent extends Believer {
  override begin(): ReturnType<KerberosSide["begin"]> {
    return { step: () => undefined, end: () => undefined };
  }
}

describe("Kerberos authentication between servers", () => {
  let listener: Server;
  let dialler: Socket;
  let acceptor: Socket;
  let warnings: string[];

  beforeEach(async () => {
    warnings = [];
    listener = createServer().listen(0, "127.0.0.1");
    await once(listener, "listening");
    const accepted = once(listener, "connection") as Promise<Socket[]>;
    dialler = connect((listener.address() as AddressInfo).port, "127.0.0.1");
    [acceptor] = await accepted;
    for (const socket of [dialler, acceptor]) socket.on("error", () => undefined);
  });
  afterEach(async () => {
    dialler.destroy();
    acceptor.destroy();
    listener.close();
    await once(listener, "close");
  });

  function kerberos(options: Partial<QuorumKerberosOptions>): QuorumKerberos {
    const common = { isRequired: true, patienceMs: 20_000, warn: (text: string) => void warnings.push(text) };
    return new QuorumKerberos({
      ...common,
      learner: null,
      server: null,
      renewal: null,
      passwords: new QuorumSasl({ ...common, learner: null, users: new Map() }),
      servicePrincipal: "zk/_HOST",
      serverRealm: null,
      renewalMsMin: 1,
      canonicalizes: false,
      knownHosts: () => ["a", "localhost"],
      ...options,
    });
  }

  function prove(learner: KerberosSide, options: Partial<QuorumKerberosOptions> = {}): Promise<string> {
    return new Promise((end) =>
      kerberos({ ...options, learner }).prove(
        dialler,
        { ready: () => end("ready"), failed: end },
        "LocalHost",
      ),
    );
  }

  function check(options: Partial<QuorumKerberosOptions> = {}): Promise<string> {
    const server = new Believer("zk/localhost@R");
    return new Promise((end) =>
      kerberos({ server, ...options }).check(acceptor, { ready: () => end("ready"), failed: end }),
    );
  }

  it("succeeds for a member, using the principal of the dialed host", async () => {
    const learner = new Believer("zk/a@R");
    expect(await Promise.all([prove(learner), check()])).to.deep.equal(["ready", "ready"]);
    expect(learner.targets).to.deep.equal(["zk/localhost@R"]);
    expect(learner.endedCount).to.equal(1);
  });

  it("fails for a principal whose host is not a member", async () => {
    const learner = new Believer("zk/b@R");
    const [proved, checked] = await Promise.all([prove(learner), check()]);
    expect(learner.forgottenCount, "tickets thrown away").to.equal(1);
    expect(proved).to.match(/refuses the login of zk\/b@R; its log has the reason/);
    expect(checked).to.match(/zk\/b@R is no member: no server\.N has its host, only a, localhost/);
  });

  it("only logs a warning on failure if it is not required", async () => {
    void prove(new Believer("zk/b@R"));
    expect(await check({ isRequired: false })).to.equal("ready");
    expect(warnings.join()).to.match(/no member.*serverRequireSasl is off/);
  });

  it("reports the KDC as the cause if the KDC does not respond", async () => {
    expect(await prove(new Silent("zk/a@R"), { patienceMs: 1 })).to.match(
      /no ticket for zk\/a@R yet: the KDC/,
    );
  });

  it("fails cleanly if the other server disconnects during the DNS lookup of its name", async () => {
    // In production, nothing else listens for errors on a socket that is about to authenticate.
    dialler.removeAllListeners("error");
    const proved = prove(new Believer("zk/a@R"), { canonicalizes: true });
    dialler.destroy(new Error("read ECONNRESET"));
    expect(await proved).to.match(/closed before it had logged in/);
  });

  it("falls back to passwords on a side that has no key", async () => {
    void prove(new Believer("zk/a@R"));
    expect(await check({ server: null })).to.match(
      /its first token is not empty|wants to log in by Kerberos/,
    );
  });
});
