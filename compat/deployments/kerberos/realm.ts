import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { findFreePort } from "../../../test/harness/freePorts.ts";

/** Name of the Kerberos realm that the private test KDC serves. */
export const realmName = "ZABRA.TEST";

/** A Kerberos realm with a private KDC on 127.0.0.1. All of its files are in one directory. */
export class Realm {
  readonly dir: string;
  /** Path of the realm's krb5.conf, for KRB5_CONFIG and java.security.krb5.conf. */
  readonly config: string;
  readonly #env: Record<string, string | undefined>;
  #kdc: ChildProcess | null = null;

  private constructor(dir: string) {
    this.dir = dir;
    this.config = join(dir, "krb5.conf");
    const { PATH } = process.env;
    const searchPath = `${PATH}:/usr/sbin:/usr/bin`;
    const kdcProfile = join(dir, "kdc.conf");
    this.#env = { ...process.env, PATH: searchPath, KRB5_CONFIG: this.config, KRB5_KDC_PROFILE: kdcProfile };
  }

  /** Creates an empty realm in `dir` and starts its KDC. */
  static async start(dir: string): Promise<Realm> {
    mkdirSync(dir, { recursive: true });
    const realm = new Realm(dir);
    const port = await findFreePort();
    writeFileSync(realm.config, formatKrb5Conf(`127.0.0.1:${port}`));
    writeFileSync(join(dir, "kdc.conf"), formatKdcConf(dir, port));
    realm.#run("kdb5_util", "create", "-s", "-W", "-r", realmName, "-P", "master");
    await realm.#startKdc();
    return realm;
  }

  /** Adds a principal with a random key. `options` are passed to kadmin's addprinc command. */
  addPrincipal(principal: string, ...options: string[]): void {
    this.#run("kadmin.local", "-r", realmName, "addprinc", "-randkey", ...options, principal);
  }

  /**
   * Writes the principals' keys to a keytab and returns its path. If `shouldKeepKeys` is false, new keys are
   * generated.
   */
  writeKeytab(name: string, principals: readonly string[], shouldKeepKeys = true): string {
    const file = join(this.dir, name);
    const args = shouldKeepKeys ? ["-norandkey"] : [];
    this.#run("kadmin.local", "-r", realmName, "ktadd", "-k", file, ...args, ...principals);
    return file;
  }

  /** Writes a krb5.conf that points to a different KDC address, and returns its path. */
  writeConfigForKdc(name: string, kdcAddress: string): string {
    const file = join(this.dir, name);
    writeFileSync(file, formatKrb5Conf(kdcAddress));
    return file;
  }

  /** Obtains a ticket using a keytab. Returns the path of the credential cache. */
  obtainTicket(principal: string, keyTab: string, ...options: string[]): string {
    const ticketCache = join(this.dir, `cache-${principal.replace(/\W/g, "-")}-${options.join("")}`);
    this.#run("kinit", "-c", `FILE:${ticketCache}`, "-k", "-t", keyTab, ...options, principal);
    return ticketCache;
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
    await new Promise<void>((resolve, reject) => {
      lines.on("line", (line) => {
        if (line.includes("commencing operation")) resolve();
      });
      kdc.once("exit", () => reject(new Error("krb5kdc exited during startup")));
    });
  }

  #run(program: string, ...args: string[]): void {
    execFileSync(program, args, { env: this.#env, stdio: ["ignore", "ignore", "pipe"] });
  }
}

function formatKrb5Conf(kdcAddress: string): string {
  return `[libdefaults]
  default_realm = ${realmName}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  ${realmName} = {
    kdc = ${kdcAddress}
  }
`;
}

function formatKdcConf(dir: string, port: number): string {
  return `[kdcdefaults]
  kdc_listen = 127.0.0.1:${port}
  kdc_tcp_listen = 127.0.0.1:${port}
[realms]
  ${realmName} = {
    database_name = ${join(dir, "principal")}
    key_stash_file = ${join(dir, "stash")}
    acl_file = ${join(dir, "acl")}
    max_life = 1d
    max_renewable_life = 7d
  }
[logging]
  kdc = STDERR
`;
}
