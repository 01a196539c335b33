import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { NoAuthError, SessionClosedRequireAuthError } from "../../client/errors.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { AclEntry } from "../../client/operationCodec.ts";
import { AccessControl } from "../../core/auth/accessControl.ts";
import { AuthEnforcement } from "../../core/auth/authEnforcement.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { AuthSettings } from "../../core/auth/settings.ts";
import { nodeHashFunctions } from "../../node/hashFunctions.ts";
import { readTextFile } from "../../node/textFile.ts";
import { isLoopback } from "../../server/config/hostNames.ts";
import type { DialTarget } from "../../server/peers/transport.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { createFailure } from "./discoverEnsemble.ts";

/** How a server responds to an anonymous plaintext client on this host. */
type ProbeResult = "open" | "root-hidden" | "rejected" | "unreachable";

const restrictionReasons = {
  host: "--host exposes the observer to other hosts",
  tls: "the ensemble uses TLS for client connections",
  rejected: "the ensemble rejects anonymous clients",
  unknown: "no server has accepted an anonymous client",
} as const;

/**
 * AdminServer commands that reveal neither paths nor session IDs. Session IDs are sensitive because session
 * passwords can be derived from them.
 */
export const publicCommands: ReadonlySet<string> = new Set([
  "ruok",
  "server_stats",
  "is_read_only",
  "leader",
  "zabstate",
]);
/**
 * AdminServer commands that reveal znode names, but only names that an anonymous client could list anyway.
 */
export const znodeListingCommands: ReadonlySet<string> = new Set(["monitor", "hot_paths"]);

interface AccessPolicyOptions {
  /** The address that the observer listens on. */
  readonly host: string;
  /** The client addresses of the ensemble. */
  readonly addresses: readonly DialTarget[];
}

/**
 * Decides what the observer serves without credentials. Anonymous clients can read only if they are on this
 * host and the ensemble itself accepts anonymous clients from this host, so the replica is never easier to
 * access than the ensemble.
 */
export class AccessPolicy {
  /** Returns whether the ACL of `/` in the observer's tree grants read access to everyone. */
  isRootAclOpen = (): boolean => true;
  readonly #options: AccessPolicyOptions;
  readonly #clientOptions: ConnectOptions;
  #restrictionReason: keyof typeof restrictionReasons | null = "unknown";
  #isRootListable = false;

  constructor(options: AccessPolicyOptions, clientOptions: ConnectOptions) {
    this.#options = options;
    this.#clientOptions = clientOptions;
    if (this.usesTls) this.#restrictionReason = "tls";
    else if (!isLoopback(options.host)) this.#restrictionReason = "host";
  }

  get usesTls(): boolean {
    return (this.#clientOptions.tls ?? false) !== false;
  }

  /** Whether all clients must authenticate. */
  get isRestricted(): boolean {
    return this.#restrictionReason !== null;
  }

  /**
   * Whether the observer may accept plaintext connections from clients that could not connect to the
   * ensemble.
   */
  get isMoreExposedThanEnsemble(): boolean {
    return this.#restrictionReason === "tls" || this.#restrictionReason === "host";
  }

  /** Whether the names of top-level znodes may appear in metrics. */
  get canExposeZnodeNames(): boolean {
    return !this.isRestricted && this.#isRootListable && this.isRootAclOpen();
  }

  /**
   * Makes the policy read the root ACL through `readAcl`, so that an ACL change takes effect immediately
   * instead of after the next probe.
   */
  trackRootAcl(readAcl: () => readonly AclEntry[]): void {
    this.isRootAclOpen = () =>
      readAcl().some(({ scheme, perms }) => scheme === "world" && perms.includes("r"));
  }

  /**
   * The digest credentials with which the observer authenticates to the ensemble. Local clients may use them
   * to authenticate to the observer. Empty if `isMoreExposedThanEnsemble` is true.
   */
  get ensembleCredentials(): readonly (string | Uint8Array)[] {
    const entries = this.isMoreExposedThanEnsemble ? [] : (this.#clientOptions.auth ?? []);
    return entries.filter(({ scheme }) => scheme === "digest").map(({ auth }) => auth);
  }

  isPublicCommand(name: string): boolean {
    return publicCommands.has(name) || (this.canExposeZnodeNames && znodeListingCommands.has(name));
  }

  /**
   * Tries to open an anonymous session on each server. Call this again after an election, because a restart
   * may have changed a server's settings.
   */
  async probe(): Promise<void> {
    if (this.isMoreExposedThanEnsemble) return;
    const results = await Promise.all(
      this.#options.addresses.map(({ host, port }) => probeServer(formatHostPort(host, port))),
    );
    if (results.includes("rejected")) this.#restrictionReason = "rejected";
    else this.#restrictionReason = results.every((result) => result === "unreachable") ? "unknown" : null;
    this.#isRootListable = !results.includes("root-hidden");
  }

  /** Explains why and how clients must authenticate. Returns null if authentication is not required. */
  describeRestriction(credentialsFile: string | null): string | null {
    if (this.#restrictionReason === null) return null;
    const credentials = credentialsFile === null ? "super:<password>" : `$(cat ${credentialsFile})`;
    return (
      `${restrictionReasons[this.#restrictionReason]}, so clients and the console must authenticate to read ` +
      `from the observer: add --auth "digest:${credentials}"`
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

function isSuperUser(ids: readonly AuthId[]): boolean {
  return ids.some(({ scheme }) => scheme === "super");
}

/** ACL checks for the observer, which are stricter than those of a member. */
export class ObserverAccessControl extends AccessControl {
  readonly #policy: AccessPolicy;
  readonly #ensembleIds: readonly AuthId[];

  constructor(settings: AuthSettings, policy: AccessPolicy) {
    super(settings, nodeHashFunctions);
    this.#policy = policy;
    this.#ensembleIds = policy.ensembleCredentials.flatMap((credentials) => {
      const result = this.authenticate("digest", Buffer.from(credentials), {
        remoteAddress: "",
        authIds: [],
      });
      return result.ok ? result.addedIds : [];
    });
  }

  /** Returns whether the policy grants any read access to a client with these identities. */
  isAdmitted(ids: readonly AuthId[]): boolean {
    if (!this.#policy.isRestricted || isSuperUser(ids)) return true;
    return this.#ensembleIds.some((ensembleId) =>
      ids.some(({ scheme, id }) => scheme === ensembleId.scheme && id === ensembleId.id),
    );
  }

  /**
   * Checks an ACL without the client's `ip` identity, because an ensemble member would see a different client
   * address.
   */
  override isAllowed(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    const nonIpIds = ids.filter(({ scheme }) => scheme !== "ip");
    return this.isAdmitted(ids) && super.isAllowed(acl, perms, nonIpIds);
  }

  /**
   * Grants admin access only to a superuser. The ACL of `/` is ignored: if the members run no AdminServer,
   * that ACL may not have been written with admin access in mind.
   */
  override isExplicitlyAllowed(_acl: readonly ACL[], _perms: number, ids: readonly AuthId[]): boolean {
    return isSuperUser(ids);
  }
}

/** Closes the connections of clients that the policy does not admit, as `enforce.auth.enabled` does. */
export class ObserverAuthEnforcer extends AuthEnforcement {
  readonly #accessControl: ObserverAccessControl;

  constructor(settings: AuthSettings, accessControl: ObserverAccessControl) {
    super(settings, (scheme) => accessControl.hasScheme(scheme));
    this.#accessControl = accessControl;
  }

  override shouldReject(opcode: number, ids: readonly AuthId[]): boolean {
    if (opcode === OpCode.auth || opcode === OpCode.sasl || isSuperUser(ids)) return false;
    return !this.#accessControl.isAdmitted(ids) || super.shouldReject(opcode, ids);
  }
}

/**
 * Four-letter commands are unauthenticated, so allow only those that reveal neither paths nor session IDs.
 */
export const publicFourLetterCommands = "srvr,ruok,isro";

/** Returns the superDigest for the credentials in a file, which is created if it is missing. */
export function loadOrCreateSuperDigest(file: string, algorithm: string): string {
  if (!existsSync(file)) writeFileSync(file, `super:${randomBytes(18).toString("hex")}\n`, { mode: 0o600 });
  chmodSync(file, 0o600);
  const credentials = readTextFile(file).trim();
  if (!/^[^:\s]+:\S+$/.test(credentials))
    throw createFailure(
      `${file} does not contain credentials in the format name:password`,
      "delete the file to generate a new password",
    );
  return `${credentials.split(":")[0]}:${Buffer.from(nodeHashFunctions.digest(algorithm, Buffer.from(credentials))).toString("base64")}`;
}
