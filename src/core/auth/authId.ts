import { javaHashCode, javaSpread } from "../java/javaHash.ts";

/**
 * An identity that a connection has proved, or its address (Id of zookeeper.jute, but never null). The
 * identities of a connection are an immutable array, which is replaced on a change. So a request in progress
 * keeps those that it came with.
 */
export interface AuthId {
  readonly scheme: string;
  readonly id: string;
}

/**
 * Marks the digest identity with the same id as an alias: the same credentials in another JVM charset. An
 * alias matches ACLs, but is never stored in one, because such a charset may drop most of a password. The
 * mark is an identity of its own, so that it reaches the leader with a forwarded request.
 */
export const aliasScheme = "digest-alias";

/** Returns the identities without aliases and their marks. */
export function withoutAliases(ids: readonly AuthId[]): readonly AuthId[] {
  if (!ids.some(({ scheme }) => scheme === aliasScheme)) return ids;
  const aliases = new Set(ids.filter(({ scheme }) => scheme === aliasScheme).map(({ id }) => id));
  return ids.filter(({ id }) => !aliases.has(id));
}

/** Most identities of one connection. Each check of a permission may have to look at all of them. */
export const authIdsMax = 1000;
/** Most UTF-16 units in all ids of one connection. A single auth packet may have a megabyte. */
export const authIdUnitsMax = 4 * 1024 * 1024;

/** Tells whether a connection may have these identities. */
export function authIdsFit(ids: readonly AuthId[]): boolean {
  if (ids.length > authIdsMax) return false;
  let units = 0;
  for (const { id } of ids) units += id.length;
  return units <= authIdUnitsMax;
}

/**
 * Returns `ids` with those of `add` that it lacks, or `ids` itself if it lacks none. So no connection has an
 * identity twice. The order is that of the set in which Apache keeps them: whoAmI and the expansion of `auth`
 * in ACLs show it.
 */
export function withAuthIds(ids: readonly AuthId[], add: readonly AuthId[]): readonly AuthId[] {
  let result: AuthId[] | null = null;
  for (const id of add) {
    const present = (result ?? ids).some((other) => other.scheme === id.scheme && other.id === id.id);
    if (!present) (result ??= [...ids]).push(id);
  }
  return result === null ? ids : inJavaOrder(result);
}

/**
 * Sorts identities into the order of java.util.concurrent.ConcurrentHashMap: bucket by bucket, and within a
 * bucket in the order of arrival. The table has 16 buckets and doubles when it is three quarters full. Java
 * turns buckets of more than seven into trees, whose order is not imitated here.
 */
function inJavaOrder(ids: readonly AuthId[]): AuthId[] {
  let capacity = 16;
  while (ids.length >= capacity * 0.75) capacity *= 2;
  const bucketOf = (id: AuthId): number => javaSpread(idHashCode(id)) & (capacity - 1);
  const placed = ids.map((id) => [bucketOf(id), id] as const);
  return placed.sort(([a], [b]) => a - b).map(([, id]) => id);
}

/** Returns Id.hashCode of Apache's generated record. */
function idHashCode({ scheme, id }: AuthId): number {
  const hash = Math.imul(37, 17) + javaHashCode(scheme);
  return (Math.imul(37, hash) + javaHashCode(id)) | 0;
}
