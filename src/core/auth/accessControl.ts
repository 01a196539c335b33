import { ErrorCode } from "../../../protocol/errorCodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { removeAliases, type AuthId } from "./authId.ts";
import type { HashFunctions } from "./hashFunctions.ts";
import {
  authRejectedResult,
  type AuthConnection,
  type AuthProvider,
  type AuthResult,
} from "./providers/provider.ts";
import { createProviders } from "./providers/registry.ts";
import type { AuthSettings } from "./settings.ts";

/**
 * Validates and normalizes an ACL for storage, or returns the error for the first invalid entry. Entries keep
 * their order. An `auth` entry expands to one entry for each authenticated identity in `ids`.
 */
export function fixAcl(
  acl: readonly ACL[] | null,
  ids: readonly AuthId[],
  providers: ReadonlyMap<string, AuthProvider>,
): ACL[] | ErrorCode {
  if (acl === null || acl.length === 0) return ErrorCode.INVALIDACL;
  const uniqueEntries = removeDuplicates(acl);
  if (uniqueEntries === null) return ErrorCode.MARSHALLINGERROR;
  const normalizedAcl: ACL[] = [];
  for (const entry of uniqueEntries) {
    if (isWorldAnyone(entry)) normalizedAcl.push(entry);
    else if (entry.id.scheme === "auth") {
      if (!expandAuthScheme(entry.perms, ids, providers, normalizedAcl)) return ErrorCode.INVALIDACL;
    } else {
      const error = validateAclId(entry, providers);
      if (error !== ErrorCode.OK) return error;
      normalizedAcl.push(entry);
    }
  }
  return normalizedAcl;
}

function expandAuthScheme(
  perms: number,
  ids: readonly AuthId[],
  providers: ReadonlyMap<string, AuthProvider>,
  result: ACL[],
): boolean {
  const initialLength = result.length;
  for (const { scheme, id } of removeAliases(ids)) {
    if (providers.get(scheme)?.isAuthenticated === true) result.push({ perms, id: { scheme, id } });
  }
  return result.length > initialLength;
}

function validateAclId(entry: ACL, providers: ReadonlyMap<string, AuthProvider>): ErrorCode {
  const { scheme, id } = entry.id;
  if (scheme === null) return ErrorCode.INVALIDACL;
  if (scheme === "world") return id === null ? ErrorCode.MARSHALLINGERROR : ErrorCode.INVALIDACL;
  const provider = providers.get(scheme);
  if (provider === undefined) return ErrorCode.INVALIDACL;
  if (id === null) return provider.throwsOnNullId ? ErrorCode.MARSHALLINGERROR : ErrorCode.INVALIDACL;
  return provider.isValid(id) ? ErrorCode.OK : ErrorCode.INVALIDACL;
}

/**
 * Returns the ACL without duplicates, or null if ZooKeeper would throw while comparing a null field.
 * ZooKeeper compares perms, scheme and id in that order, so it throws if two entries are equal up to a field
 * that is null in the later entry. Uses a set rather than pairwise comparison, because an ACL can have 80,000
 * entries.
 */
function removeDuplicates(acl: readonly ACL[]): ACL[] | null {
  if (acl.length === 1) return [acl[0]];
  const seenKeys = new Set<string>();
  const uniqueEntries: ACL[] = [];
  for (const entry of acl) {
    const { scheme, id } = entry.id;
    const permsKey = `p${entry.perms}`;
    const schemeKey = `s${entry.perms}/${scheme}`;
    const key = `i${entry.perms}/${scheme?.length}/${scheme}${id}`;
    if (scheme === null ? seenKeys.has(permsKey) : id === null && seenKeys.has(schemeKey)) return null;
    if (scheme !== null && id !== null) {
      if (seenKeys.has(key)) continue;
      seenKeys.add(key);
    }
    seenKeys.add(permsKey);
    if (scheme !== null) seenKeys.add(schemeKey);
    uniqueEntries.push(entry);
  }
  return uniqueEntries;
}

/**
 * Returns true if an entry is world:anyone. The `world` scheme has no provider, because clients never
 * authenticate with it.
 */
function isWorldAnyone(entry: ACL): boolean {
  return entry.id.id === "anyone" && entry.id.scheme === "world";
}

/**
 * Maximum number of identities to scan linearly. Above this, a set lookup avoids comparing every ACL entry
 * with every identity.
 */
const maxLinearScanIds = 8;

/**
 * Authorizes connections: checks ACLs, normalizes the ACLs that clients send, and handles auth requests. Its
 * configuration is fixed for the lifetime of the server.
 */
export class AccessControl {
  readonly #skipAcl: boolean;
  readonly #providers: ReadonlyMap<string, AuthProvider>;
  readonly #authIdIndex = new AuthIdIndex();
  /**
   * Caches the last ACL that granted permissions to world:anyone, along with those permissions. This is safe
   * because ACLs are never mutated.
   */
  #cachedOpenAcl: readonly ACL[] | null = null;
  #cachedOpenPerms = 0;

  /** Throws an Error that names the setting if a provider class or a hash function is not available. */
  constructor(settings: AuthSettings, hashFunctions: HashFunctions) {
    this.#skipAcl = settings.skipAcl;
    this.#providers = createProviders(settings, hashFunctions);
  }

  /** Returns true if a provider is registered for this scheme. */
  hasScheme(scheme: string): boolean {
    return this.#providers.has(scheme);
  }

  /**
   * Returns true if an ACL grants any of `perms` (a bitmask of Perms) to a connection with these identities
   * (ZooKeeperServer.checkACL). An empty ACL grants everything. Does not allocate.
   */
  isAllowed(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    if (acl === this.#cachedOpenAcl && (perms & this.#cachedOpenPerms) !== 0) return true;
    if (this.#skipAcl || acl.length === 0) return true;
    for (const entry of acl) {
      if ((entry.perms & perms) === 0 || !isWorldAnyone(entry)) continue;
      this.#cachedOpenAcl = acl;
      this.#cachedOpenPerms = entry.perms;
      return true;
    }
    for (const id of ids) if (id.scheme === "super") return true;
    for (const entry of acl) {
      if ((entry.perms & perms) !== 0 && this.#matchesAnyId(entry, ids)) return true;
    }
    return false;
  }

  /**
   * Returns true if an ACL explicitly grants all of `perms` to these identities, or if `ids` includes a super
   * user. Ignores skipACL and permissions granted to world:anyone.
   */
  isExplicitlyAllowed(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    if (ids.some(({ scheme }) => scheme === "super")) return true;
    let missingPerms = perms;
    for (const entry of acl) if (this.#matchesAnyId(entry, ids)) missingPerms &= ~entry.perms;
    return missingPerms === 0;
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
  maskAcl(acl: readonly ACL[]): ACL[] {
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
  getUserName(id: AuthId): string | null {
    return this.#providers.get(id.scheme)?.getUserName(id.id) ?? null;
  }

  /** Evaluates an auth request without side effects. The caller adds the resulting identities. */
  authenticate(scheme: string | null, data: Uint8Array | null, connection: AuthConnection): AuthResult {
    const provider = scheme === null ? undefined : this.#providers.get(scheme);
    return provider === undefined ? authRejectedResult : provider.authenticate(data, connection);
  }

  #matchesAnyId(entry: ACL, ids: readonly AuthId[]): boolean {
    const { scheme, id: expression } = entry.id;
    if (scheme === null || expression === null) return false;
    const provider = this.#providers.get(scheme);
    if (provider === undefined) return false;
    if (ids.length > maxLinearScanIds) {
      const schemeIds = this.#authIdIndex.getIds(ids, scheme);
      if (provider.isExactMatch) return schemeIds.has(expression);
      for (const id of schemeIds) if (provider.matches(id, expression)) return true;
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

const emptySet: ReadonlySet<string> = new Set();

/** Lazily indexes identities by scheme, for connections with many identities. */
class AuthIdIndex {
  /** Keyed by a connection's identity array. That array is immutable, so entries never become stale. */
  readonly #indexByAuthIds = new WeakMap<readonly AuthId[], Map<string, Set<string>>>();

  /** Returns the IDs in `ids` that belong to `scheme`. */
  getIds(ids: readonly AuthId[], scheme: string): ReadonlySet<string> {
    let idsByScheme = this.#indexByAuthIds.get(ids);
    if (idsByScheme === undefined) {
      idsByScheme = new Map();
      for (const { scheme: idScheme, id } of ids) {
        const set = idsByScheme.get(idScheme);
        if (set === undefined) idsByScheme.set(idScheme, new Set([id]));
        else set.add(id);
      }
      this.#indexByAuthIds.set(ids, idsByScheme);
    }
    return idsByScheme.get(scheme) ?? emptySet;
  }
}
