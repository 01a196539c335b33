import { ErrorCode } from "../../../protocol/errors.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { AuthId } from "./authId.ts";
import type { AuthSettings } from "./authSettings.ts";
import type { HashFunctions } from "./hashFunctions.ts";
import { fixAcl, isWorldAnyone } from "./fixAcl.ts";
import {
  authRefused,
  type AuthConnection,
  type AuthProvider,
  type AuthResult,
} from "./providers/authProvider.ts";
import { createProviders } from "./providers/configuredProviders.ts";

/**
 * Maximum number of identities for a linear scan. Connections with more identities use a set lookup, to avoid
 * comparing every ACL entry with every identity.
 */
const fewIds = 8;

/**
 * Authorizes connections: checks ACLs, normalizes the ACLs that clients send, and handles auth requests. Its
 * configuration is fixed for the lifetime of the server.
 */
export class AccessControl {
  readonly #skipAcl: boolean;
  readonly #providers: ReadonlyMap<string, AuthProvider>;
  readonly #idSets = new IdSets();
  /**
   * Caches the last ACL that granted permissions to world:anyone, along with those permissions. This is safe
   * because ACLs are never mutated.
   */
  #openList: readonly ACL[] | null = null;
  #openPerms = 0;

  /** Throws an Error that names the setting if a provider class or a hash function is not available. */
  constructor(settings: AuthSettings, digests: HashFunctions) {
    this.#skipAcl = settings.skipAcl;
    this.#providers = createProviders(settings, digests);
  }

  /** Returns true if a provider is registered for this scheme. */
  hasScheme(scheme: string): boolean {
    return this.#providers.has(scheme);
  }

  /**
   * Returns true if an ACL grants any of `perms` (a bitmask of Perms) to a connection with these identities
   * (ZooKeeperServer.checkACL). An empty ACL grants everything. Does not allocate.
   */
  allows(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    if (acl === this.#openList && (perms & this.#openPerms) !== 0) return true;
    if (this.#skipAcl || acl.length === 0) return true;
    for (const entry of acl) {
      if ((entry.perms & perms) === 0 || !isWorldAnyone(entry)) continue;
      this.#openList = acl;
      this.#openPerms = entry.perms;
      return true;
    }
    for (const id of ids) if (id.scheme === "super") return true;
    for (const entry of acl) {
      if ((entry.perms & perms) !== 0 && this.#matchesAny(entry, ids)) return true;
    }
    return false;
  }

  /**
   * Returns true if an ACL explicitly grants all of `perms` to these identities, or if one of them is a super
   * user. Permissions granted to world:anyone are ignored, as is skipACL.
   */
  allowsByName(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    if (ids.some(({ scheme }) => scheme === "super")) return true;
    let missing = perms;
    for (const entry of acl) if (this.#matchesAny(entry, ids)) missing &= ~entry.perms;
    return missing === 0;
  }

  /**
   * Normalizes an ACL sent with create or setACL and returns the ACL to store
   * (PrepRequestProcessor.fixupACL). If the ACL is rejected, returns the error code instead: INVALIDACL, or
   * MARSHALLINGERROR in the cases where ZooKeeper fails on a null value.
   */
  fixAcl(acl: readonly ACL[] | null, ids: readonly AuthId[]): readonly ACL[] | ErrorCode {
    if (acl?.length === 1 && isWorldAnyone(acl[0])) return acl;
    return fixAcl(acl, ids, this.#providers);
  }

  /**
   * Returns an ACL as getACL reports it to clients without ADMIN permission, with the hashes of digest
   * entries replaced by `x`.
   */
  mask(acl: readonly ACL[]): ACL[] {
    return acl.map((entry) => {
      const { scheme, id } = entry.id;
      if (scheme !== "digest" || id === null || !id.includes(":")) return entry;
      return { perms: entry.perms, id: { scheme, id: maskHash(id) } };
    });
  }

  /**
   * Returns the user name of an identity, for whoAmI and the audit log. Returns null for a scheme that has no
   * provider, such as `super`.
   */
  userName(id: AuthId): string | null {
    return this.#providers.get(id.scheme)?.userName(id.id) ?? null;
  }

  /** Evaluates an auth request without side effects. The caller adds the resulting identities. */
  authenticate(scheme: string | null, data: Uint8Array | null, connection: AuthConnection): AuthResult {
    const provider = scheme === null ? undefined : this.#providers.get(scheme);
    return provider === undefined ? authRefused : provider.authenticate(data, connection);
  }

  #matchesAny(entry: ACL, ids: readonly AuthId[]): boolean {
    const { scheme, id: expression } = entry.id;
    if (scheme === null || expression === null) return false;
    const provider = this.#providers.get(scheme);
    if (provider === undefined) return false;
    if (ids.length > fewIds) {
      const own = this.#idSets.of(ids, scheme);
      if (provider.matchesEqual) return own.has(expression);
      for (const id of own) if (provider.matches(id, expression)) return true;
      return false;
    }
    for (const id of ids) if (id.scheme === scheme && provider.matches(id.id, expression)) return true;
    return false;
  }
}

/**
 * Equivalent to Java's `replaceAll(":.*", ":x")`. In Java, `.` does not match line terminators, so each line
 * of an ID is masked separately.
 */
function maskHash(id: string): string {
  return id.replace(/:[^\n\r\u0085\u2028\u2029]*/g, ":x");
}

const none: ReadonlySet<string> = new Set();

/** Indexes identities by scheme, for connections that have many. The sets are built lazily. */
export class IdSets {
  /** Keyed by the identity array. Any change replaces the array, so entries never become stale. */
  readonly #setsByIds = new WeakMap<readonly AuthId[], Map<string, Set<string>>>();

  /** Returns the IDs for one scheme. */
  of(ids: readonly AuthId[], scheme: string): ReadonlySet<string> {
    let sets = this.#setsByIds.get(ids);
    if (sets === undefined) {
      sets = new Map();
      for (const { scheme: own, id } of ids) {
        const set = sets.get(own);
        if (set === undefined) sets.set(own, new Set([id]));
        else set.add(id);
      }
      this.#setsByIds.set(ids, sets);
    }
    return sets.get(scheme) ?? none;
  }
}
