import type { AclEntry } from "../../client/aclForm.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { NoAuthError, SessionClosedRequireAuthError } from "../../client/zooKeeperErrors.ts";
import { isLoopback } from "../../server/config/listenAddress.ts";
import { hostAndPort } from "../../server/runtime/serverAddress.ts";
import type { ObserveOptions } from "./observeOptions.ts";

/** How a server responds to an anonymous plaintext client on this host. */
type ProbeResult = "open" | "root-hidden" | "rejected" | "unreachable";

const restrictionReasons = {
  host: "--host opens the observer to other machines",
  tls: "the ensemble uses TLS for its clients",
  rejected: "the ensemble rejects anonymous clients",
  unknown: "no server has accepted an anonymous client",
} as const;

/**
 * AdminServer commands that reveal neither paths nor session IDs. A session's password can be derived from
 * its ID.
 */
const publicCommands: ReadonlySet<string> = new Set([
  "ruok",
  "server_stats",
  "is_read_only",
  "leader",
  "zabstate",
]);
/** Commands that reveal only znode names that an anonymous client can list. */
const listingCommands: ReadonlySet<string> = new Set(["monitor", "hot_paths"]);

/**
 * Decides what the observer serves without credentials. Anonymous clients can read only if they are on this
 * host and the ensemble itself accepts anonymous clients from this host, so the replica is never easier to
 * access than the ensemble.
 */
export class AccessPolicy {
  /** Returns whether the ACL of `/` in the observer's tree grants read access to everyone. */
  isRootAclOpen = (): boolean => true;
  readonly #options: ObserveOptions;
  readonly #client: ConnectOptions;
  #restriction: keyof typeof restrictionReasons | null = "unknown";
  #isRootListable = false;

  constructor(options: ObserveOptions, client: ConnectOptions) {
    this.#options = options;
    this.#client = client;
    if (this.usesTls) this.#restriction = "tls";
    else if (!isLoopback(options.host)) this.#restriction = "host";
  }

  get usesTls(): boolean {
    return (this.#client.tls ?? false) !== false;
  }

  /** Whether all clients must authenticate. */
  get isRestricted(): boolean {
    return this.#restriction !== null;
  }

  /** Whether a plaintext connection to the observer may come from a client that cannot reach the ensemble. */
  get isMoreExposed(): boolean {
    return this.#restriction === "tls" || this.#restriction === "host";
  }

  /** Whether the names of top-level znodes may appear in metrics. */
  get showsNames(): boolean {
    return !this.isRestricted && this.#isRootListable && this.isRootAclOpen();
  }

  /** Tracks the root ACL so that a change takes effect immediately instead of after the next probe. */
  followRootAcl(readAcl: () => readonly AclEntry[]): void {
    this.isRootAclOpen = () =>
      readAcl().some(({ scheme, perms }) => scheme === "world" && perms.includes("r"));
  }

  /**
   * The observer's own digest credentials, if they are sufficient for a local client to access the ensemble.
   */
  get ensembleCredentials(): readonly (string | Uint8Array)[] {
    const entries = this.isMoreExposed ? [] : (this.#client.auth ?? []);
    return entries.filter(({ scheme }) => scheme === "digest").map(({ auth }) => auth);
  }

  isPublicCommand(name: string): boolean {
    return publicCommands.has(name) || (this.showsNames && listingCommands.has(name));
  }

  /**
   * Tries to open an anonymous session on each server. Call this again after an election, because a restart
   * may have changed a server's settings.
   */
  async probe(): Promise<void> {
    if (this.isMoreExposed) return;
    const results = await Promise.all(
      this.#options.addresses.map(({ host, port }) => probeServer(hostAndPort(host, port))),
    );
    if (results.includes("rejected")) this.#restriction = "rejected";
    else this.#restriction = results.every((result) => result === "unreachable") ? "unknown" : null;
    this.#isRootListable = !results.includes("root-hidden");
  }

  /** Explains why and how clients must authenticate. Returns null if authentication is not required. */
  describeRestriction(loginFile: string | null): string | null {
    if (this.#restriction === null) return null;
    const credentials = loginFile === null ? "super:<password>" : `$(cat ${loginFile})`;
    return (
      `${restrictionReasons[this.#restriction]}, so clients and the console need a login to read from the observer: ` +
      `add --auth "digest:${credentials}"`
    );
  }
}

async function probeServer(address: string): Promise<ProbeResult> {
  try {
    const zk = await connect(address, { sessionTimeoutMs: 10_000, oneRound: true });
    try {
      await zk.children("/", { signal: AbortSignal.timeout(10_000) });
      return "open";
    } finally {
      await zk.close();
    }
  } catch (error) {
    if (error instanceof NoAuthError) return "root-hidden";
    return error instanceof SessionClosedRequireAuthError ? "rejected" : "unreachable";
  }
}
