import type { AclEntry } from "../../client/aclForm.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { NoAuthError, SessionClosedRequireAuthError } from "../../client/zooKeeperErrors.ts";
import { isLoopback } from "../../shell/config/listenAddress.ts";
import { hostAndPort } from "../../shell/running/serverAddress.ts";
import type { ObserveOptions } from "./observeOptions.ts";

/** What a server does with an anonymous plaintext client on this machine. */
type ProbeResult = "open" | "root-hidden" | "rejected" | "unreachable";

const restrictionReasons = {
  host: "--host opens the observer to other machines",
  tls: "the ensemble uses TLS for its clients",
  rejected: "the ensemble rejects anonymous clients",
  unknown: "no server has accepted an anonymous client",
} as const;

/** AdminServer commands that reveal neither paths nor session IDs. A session ID gives away its password. */
const publicCommands: ReadonlySet<string> = new Set([
  "ruok",
  "server_stats",
  "is_read_only",
  "leader",
  "zabstate",
]);
/** These reveal only names that an anonymous client can list. */
const listingCommands: ReadonlySet<string> = new Set(["monitor", "hot_paths"]);

/**
 * Decides what the observer serves without credentials. Anonymous clients can read only if they are on this
 * machine and the ensemble itself accepts them from here, so the copy is never easier to reach than the
 * original.
 */
export class AccessPolicy {
  /** Whether the ACL of `/` in the observer's tree lets everybody read. */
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

  /** Whether every client has to authenticate. */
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

  /** Makes a change of the root's ACL take effect at once, and not only after the next probe. */
  followRootAcl(readAcl: () => readonly AclEntry[]): void {
    this.isRootAclOpen = () =>
      readAcl().some(({ scheme, perms }) => scheme === "world" && perms.includes("r"));
  }

  /**
   * The observer's own digest credentials, if they are all that a client on this machine needs for the
   * ensemble.
   */
  get ensembleCredentials(): readonly (string | Uint8Array)[] {
    const entries = this.isMoreExposed ? [] : (this.#client.auth ?? []);
    return entries.filter(({ scheme }) => scheme === "digest").map(({ auth }) => auth);
  }

  isPublicCommand(name: string): boolean {
    return publicCommands.has(name) || (this.showsNames && listingCommands.has(name));
  }

  /**
   * Tries an anonymous session at each server. Call it again after an election, since settings change by
   * restarts.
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

  /** Explains why clients have to authenticate, and how. Null if they do not. */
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
