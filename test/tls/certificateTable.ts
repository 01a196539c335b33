// The states of a certificate, and what each entry point decides. compat/comparisons/certificates.ts runs the
// same table against ZooKeeper.
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { createCertificate, type CertificateSpec, type TestCertificate } from "../harness/certificates.ts";
import { poll } from "../harness/poll.ts";
import { join } from "../harness/portablePaths.ts";
import { buildCrl, encodeCrlDistributionPoints } from "../harness/revocations.ts";
import { presentCertificate, superUserName, type Attempt, type EntryPoint } from "./entryPoints.ts";

/** Each setting is tested alone, so that one check cannot hide the absence of the other. */
export const crlSettings = ["ssl.crl", "ssl.quorum.crl"] as const;
export type CrlSetting = (typeof crlSettings)[number];
type Outcome = Attempt["outcome"];

const [yes, no, resumed] = ["accepted", "rejected", "resumed"] as const;

// prettier-ignore
const table = {
  //                                       ssl.crl                 ssl.quorum.crl
  //                                       client  HTTPS  members  client   HTTPS  members
  "valid":                                [yes,    yes,   yes,     yes,     yes,   yes],
  "expired":                              [no,     no,    no,      no,      no,    no],
  "revoked":                              [no,     no,    yes,     yes,     no,    no],
  "under a revoked issuer":               [no,     no,    yes,     yes,     no,    no],
  "under an expired root":                [no,     no,    no,      no,      no,    no],
  "only in the quorum trust store":       [no,     no,    yes,     no,      no,    yes],
  "only in the client trust store":       [yes,    no,    no,      yes,     no,    no],
  "with issuers out of order":            [yes,    yes,   yes,     yes,     yes,   yes],
  "resumed":                              [yes,    yes,   resumed, resumed, yes,   yes],
  "before its issuer expires":            [yes,    yes,   yes,     yes,     yes,   yes],
  "under a renewed issuer":               [yes,    yes,   yes,     yes,     yes,   yes],
  "with the old and the renewed issuer":  [yes,    yes,   yes,     yes,     yes,   yes],
  "resumed after its issuer was renewed": [yes,    yes,   yes,     yes,     yes,   yes],
  "resumed after its issuer expired":     [no,     no,    no,      no,      no,    no],
  "resumed after it expired":             [no,     no,    no,      no,      no,    no],
} satisfies Record<string, Outcome[]>;

export type State = keyof typeof table;
export const states = Object.keys(table) as State[];

export function getExpectedOutcome(state: State, setting: CrlSetting, entryPoint: EntryPoint): Outcome {
  const column = entryPoint === "client" ? 0 : entryPoint === "election" || entryPoint === "quorum" ? 2 : 1;
  return table[state][3 * crlSettings.indexOf(setting) + column];
}

/** The CAs, CRLs and stores for the table. */
export class TestPki {
  readonly dir = mkdtempSync(join(tmpdir(), "zabra-pki-"));
  readonly #root = createCertificate({ name: "root", isCa: true });
  readonly #clientRoot = createCertificate({ name: "clients", isCa: true });
  readonly #memberRoot = createCertificate({ name: "members", isCa: true });
  readonly #expiredRoot = createCertificate({ name: "expired", isCa: true, notAfter: "2021" });
  /** Each certificate has its own CRL, so that no server has cached the CRL before the certificate exists. */
  readonly #crls: Buffer[] = [];
  readonly #crlServer = createServer(({ url = "" }, response) =>
    response.end(this.#crls[Number(url.slice(1))]),
  );

  /** Starts serving CRLs, and returns the TLS settings for a member, except for its ports. */
  async start(crlSetting: CrlSetting): Promise<Record<string, string | boolean | number>> {
    await once(this.#crlServer.listen(0, "127.0.0.1"), "listening");
    const write = (name: string, content: string): string => {
      writeFileSync(join(this.dir, name), content);
      return join(this.dir, name);
    };
    const keyStore = write("server.pem", this.#issue(this.#root, { name: "server" }).pem);
    const sharedRoots = this.#root.certPem + this.#expiredRoot.certPem;
    return {
      [crlSetting]: true,
      sslQuorum: true,
      "ssl.keyStore.location": keyStore,
      "ssl.trustStore.location": write("clients.pem", sharedRoots + this.#clientRoot.certPem),
      "ssl.quorum.keyStore.location": keyStore,
      "ssl.quorum.trustStore.location": write("members.pem", sharedRoots + this.#memberRoot.certPem),
      "admin.forceHttps": true,
      "admin.needClientAuth": true,
      "admin.rateLimiterIntervalInMS": 1,
      "X509AuthenticationProvider.superUser": `CN=${superUserName}`,
    };
  }

  #issue(issuer: TestCertificate, spec: CertificateSpec = {}, isRevoked = false): TestCertificate {
    const url = `http://127.0.0.1:${(this.#crlServer.address() as AddressInfo).port}/${this.#crls.length}`;
    const extensions = [encodeCrlDistributionPoints([url])];
    const certificate = createCertificate({
      name: superUserName,
      hosts: ["127.0.0.1"],
      issuer,
      extensions,
      ...spec,
    });
    const revoked = isRevoked ? [{ certificate }] : [];
    this.#crls.push(
      buildCrl(issuer, { thisUpdateMs: Date.now(), nextUpdateMs: Date.now() + 86_400_000, revoked }),
    );
    return certificate;
  }

  /** Presents a certificate in every state to each entry point. The outcomes are in the order of `targets`. */
  async collectOutcomes(
    targets: readonly (readonly [EntryPoint, port: number])[],
  ): Promise<Map<State, Outcome[]>> {
    const outcomes = new Map<State, Outcome[]>();
    const present = async (state: State, pem: string, earlier: Attempt[] = []): Promise<Attempt[]> => {
      const attempts = await Promise.all(
        targets.map((target, i) => presentCertificate(...target, pem, earlier.at(i)?.session)),
      );
      outcomes.set(
        state,
        attempts.map(({ outcome }) => outcome),
      );
      return attempts;
    };
    const caSpec = { name: "issuer", isCa: true };
    const issuer = this.#issue(this.#root, caSpec);
    const valid = this.#issue(issuer);
    await present("resumed", valid.pem, await present("valid", valid.pem));
    await present("expired", this.#issue(issuer, { notAfter: "2021" }).pem);
    await present("revoked", this.#issue(issuer, {}, true).pem);
    await present("under a revoked issuer", this.#issue(this.#issue(this.#root, caSpec, true)).pem);
    await present("under an expired root", this.#issue(this.#expiredRoot).pem);
    await present("only in the quorum trust store", this.#issue(this.#memberRoot).pem);
    await present("only in the client trust store", this.#issue(this.#clientRoot).pem);
    const lowerIssuer = this.#issue(issuer, { name: "lower issuer", isCa: true });
    await present("with issuers out of order", formatStore(this.#issue(lowerIssuer), issuer, lowerIssuer));
    // OpenSSL and Java use the real clock. Repeat with a longer lifetime if the machine is too slow.
    for (let lifetimeMs = 2000; ; lifetimeMs *= 2) {
      const expiryMs = Math.floor((Date.now() + lifetimeMs) / 1000) * 1000;
      const notAfter = new Date(expiryMs).toISOString();
      const oldIssuer = this.#issue(this.#root, { ...caSpec, key: issuer.key, notAfter });
      const oldStore = formatStore(valid, oldIssuer);
      const expiringLeaf = this.#issue(issuer, { notAfter });
      const leafSessions = await present("valid", expiringLeaf.pem);
      const issuerSessions = await present("before its issuer expires", oldStore);
      if (Date.now() >= expiryMs) continue;
      await poll(() => Date.now() > expiryMs + 1000, { timeoutMs: Infinity, intervalMs: 50 });
      await present("under a renewed issuer", valid.pem);
      await present("with the old and the renewed issuer", formatStore(valid, oldIssuer, issuer));
      await present("resumed after its issuer expired", oldStore, issuerSessions);
      await present("resumed after its issuer was renewed", valid.pem, issuerSessions);
      await present("resumed after it expired", expiringLeaf.pem, leafSessions);
      return outcomes;
    }
  }

  close(): void {
    this.#crlServer.close().closeAllConnections();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

function formatStore(...chain: TestCertificate[]): string {
  return chain[0].keyPem + chain.map(({ certPem }) => certPem).join("");
}
