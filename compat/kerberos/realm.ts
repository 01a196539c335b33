import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { freePort } from "../../test/support/freePorts.ts";

/** Name of the realm. */
export const realmName = "ZABRA.TEST";

/** A Kerberos realm with a private KDC on 127.0.0.1. All of its files are in one directory. */
export class Realm {
  readonly folder: string;
  /** Path of the file to use for KRB5_CONFIG and java.security.krb5.conf. */
  readonly config: string;
  readonly #env: Record<string, string | undefined>;
  #kdc: ChildProcess | null = null;

  private constructor(folder: string) {
    this.folder = folder;
    this.config = join(folder, "krb5.conf");
    const { PATH } = process.env;
    const path = `${PATH}:/usr/sbin:/usr/bin`;
    const profile = join(folder, "kdc.conf");
    this.#env = { ...process.env, PATH: path, KRB5_CONFIG: this.config, KRB5_KDC_PROFILE: profile };
  }

  /** Creates an empty realm in `folder` and starts its KDC. */
  static async start(folder: string): Promise<Realm> {
    mkdirSync(folder, { recursive: true });
    const realm = new Realm(folder);
    const port = await freePort();
    writeFileSync(realm.config, clientConfig(`127.0.0.1:${port}`));
    writeFileSync(join(folder, "kdc.conf"), kdcConfig(folder, port));
    realm.#run("kdb5_util", "create", "-s", "-W", "-r", realmName, "-P", "master");
    await realm.#startKdc();
    return realm;
  }

  /** Adds a principal with a random key. `options` are passed to kadmin's addprinc command. */
  add(principal: string, ...options: string[]): void {
    this.#run("kadmin.local", "-r", realmName, "addprinc", "-randkey", ...options, principal);
  }

  /**
   * Writes the principals' keys to a keytab and returns its path. If `keeps` is false, new keys are
   * generated.
   */
  keyTab(name: string, principals: readonly string[], keeps = true): string {
    const file = join(this.folder, name);
    const words = keeps ? ["-norandkey"] : [];
    this.#run("kadmin.local", "-r", realmName, "ktadd", "-k", file, ...words, ...principals);
    return file;
  }

  /** Writes a krb5.conf that points to a different KDC address, and returns its path. */
  configWith(name: string, kdc: string): string {
    const file = join(this.folder, name);
    writeFileSync(file, clientConfig(kdc));
    return file;
  }

  /** Obtains a ticket using a keytab. Returns the path of the credential cache. */
  ticket(principal: string, keyTab: string, ...options: string[]): string {
    const cache = join(this.folder, `cache-${principal.replace(/\W/g, "-")}-${options.join("")}`);
    this.#run("kinit", "-c", `FILE:${cache}`, "-k", "-t", keyTab, ...options, principal);
    return cache;
  }

  async stop(): Promise<void> {
    const kdc = this.#kdc;
    this.#kdc = null;
    if (kdc === null || kdc.exitCode !== null) return;
    kdc.kill("SIGTERM");
    await once(kdc, "exit");
  }

  async #startKdc(): Promise<void> {
    const kdc = spawn("krb5kdc", ["-n", "-r", realmName], {
      env: this.#env,
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#kdc = kdc;
    const lines = createInterface(kdc.stderr);
    await new Promise<void>((started, failed) => {
      lines.on("line", (line) => {
        if (line.includes("commencing operation")) started();
      });
      kdc.once("exit", () => failed(new Error("krb5kdc has ended")));
    });
  }

  #run(program: string, ...words: string[]): void {
    execFileSync(program, words, { env: this.#env, stdio: ["ignore", "ignore", "pipe"] });
  }
}

function clientConfig(kdc: string): string {
  return `[libdefaults]
  default_realm = ${realmName}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  ${realmName} = {
    kdc = ${kdc}
  }
`;
}

function kdcConfig(folder: string, port: number): string {
  return `[kdcdefaults]
  kdc_listen = 127.0.0.1:${port}
  kdc_tcp_listen = 127.0.0.1:${port}
[realms]
  ${realmName} = {
    database_name = ${join(folder, "principal")}
    key_stash_file = ${join(folder, "stash")}
    acl_file = ${join(folder, "acl")}
    max_life = 1d
    max_renewable_life = 7d
  }
[logging]
  kdc = STDERR
`;
}
