import { X509Certificate } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { getDefaultTlsSettings } from "../../../../src/server/config/tlsConfig.ts";
import { CertReloader, type CertReloadOptions } from "../../../../src/server/tls/certificateReload.ts";
import { buildSecureContextOptions } from "../../../../src/server/tls/secureContext.ts";
import { skipUnless } from "../../../harness/platform.ts";

const fixturesDir = fileURLToPath(new URL("../../../fixtures/tls/", import.meta.url));
const longDelayMs = 3_600_000;

/**
 * Records each applied certificate name and logged error in order, so that tests can wait for a given number
 * of events.
 */
class EventRecorder {
  readonly events: string[] = [];
  #onEvent: (() => void) | undefined;

  add(event: string): void {
    this.events.push(event);
    this.#onEvent?.();
  }

  async waitForCount(count: number): Promise<string[]> {
    while (this.events.length < count) await new Promise<void>((resolve) => (this.#onEvent = resolve));
    return this.events;
  }
}

describe("CertReloader", () => {
  let dir: string;
  let reloader: CertReloader | undefined;
  let recorder: EventRecorder;

  const start = (location: string, overrides: Partial<CertReloadOptions> = {}): void => {
    const options: CertReloadOptions = {
      settings: {
        ...getDefaultTlsSettings("ssl."),
        keyStore: { location },
        trustStore: { location: `${fixturesDir}ca.pem` },
      },
      readFile: (path) => readFileSync(path),
      apply: ({ context }) => {
        const cert = Array.isArray(context.cert) ? context.cert[0] : context.cert;
        recorder.add(/CN=(.*)/.exec(new X509Certificate(cert ?? "").subject)?.[1] ?? "");
      },
      log: { info: () => undefined, warn: (text) => recorder.add(text), error: (text) => recorder.add(text) },
      debounceMs: 5,
      pollMs: longDelayMs,
      ...overrides,
    };
    reloader = new CertReloader(options, (readFile) =>
      options.apply(buildSecureContextOptions(options.settings, readFile)),
    );
  };

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), "zabra-tls-"));
    recorder = new EventRecorder();
  });
  afterEach(() => {
    reloader?.close();
    rmSync(dir, { recursive: true });
  });

  it("reloads the key store each time it is atomically replaced", async () => {
    const location = join(dir, "store.pem");
    copyFileSync(`${fixturesDir}server.pem`, location);
    start(location);
    for (const [index, name] of ["renewed", "server", "renewed"].entries()) {
      copyFileSync(`${fixturesDir}${name}.pem`, join(dir, "next"));
      renameSync(join(dir, "next"), location);
      await recorder.waitForCount(index + 1);
    }
    expect(recorder.events).to.deep.equal(["renewed", "localhost", "renewed"]);
  });

  it("reloads when Kubernetes swaps the ..data symlink of a mounted secret", async function () {
    skipUnless(this, "posix");
    for (const [version, name] of Object.entries({ v1: "server", v2: "renewed" })) {
      mkdirSync(join(dir, version));
      copyFileSync(`${fixturesDir}${name}.pem`, join(dir, version, "store.pem"));
    }
    symlinkSync("v1", join(dir, "..data"));
    symlinkSync("..data/store.pem", join(dir, "store.pem"));
    start(join(dir, "store.pem"));
    symlinkSync("v2", join(dir, "..data_tmp"));
    renameSync(join(dir, "..data_tmp"), join(dir, "..data"));
    expect(await recorder.waitForCount(1)).to.deep.equal(["renewed"]);
  });

  it("keeps the current certificate if the new key store is invalid", async () => {
    const location = join(dir, "store.pem");
    copyFileSync(`${fixturesDir}server.pem`, location);
    start(location);
    copyFileSync(`${fixturesDir}mismatch.pem`, location);
    expect((await recorder.waitForCount(1))[0])
      .to.include("remain in use")
      .and.include("does not match");
    copyFileSync(`${fixturesDir}renewed.pem`, location);
    expect((await recorder.waitForCount(2))[1]).to.equal("renewed");
  });

  it("does not reload if the contents of the key store are unchanged", () => {
    const location = join(dir, "store.pem");
    copyFileSync(`${fixturesDir}server.pem`, location);
    start(location, { debounceMs: longDelayMs });
    copyFileSync(`${fixturesDir}server.pem`, location);
    copyFileSync(`${fixturesDir}renewed.pem`, join(dir, "other.pem"));
    reloader?.check();
    expect(recorder.events).to.deep.equal([]);
    rmSync(location);
    reloader?.check();
    expect(recorder.events).to.have.length(1);
    expect(recorder.events[0]).to.include("ENOENT");
    reloader?.check();
    expect(recorder.events).to.have.length(1);
  });

  it("detects a change by polling if the OS sends no file system event", async function () {
    skipUnless(this, "posix");
    const location = join(dir, "link", "store.pem");
    for (const name of ["server", "renewed"]) {
      mkdirSync(join(dir, name));
      copyFileSync(`${fixturesDir}${name}.pem`, join(dir, name, "store.pem"));
    }
    symlinkSync("server", join(dir, "link"));
    start(location, { pollMs: 5 });
    symlinkSync("renewed", join(dir, "link2"));
    renameSync(join(dir, "link2"), join(dir, "link"));
    expect(await recorder.waitForCount(1)).to.deep.equal(["renewed"]);
  });
});
