/**
 * Returns true if a string is a valid principal name (ZooKeeper's KerberosName): either any string without
 * `@`, or `service[/host]@realm`. The parts may be empty, but must not contain `/` or `@`.
 */
export function isKerberosName(name: string): boolean {
  return !name.includes("@") || /^[^/@]*(\/[^/@]*)?@[^/@]*$/.test(name);
}

/**
 * Returns the ID of an authenticated user, or null if ZooKeeper's callback handler would throw on the name.
 *
 * DIFFERS: the authorization ID that the client requests is ignored. ZooKeeper rejects a request for another
 * user's ID. Before 3.9.7, it grants any requested ID to a user whose name has a realm.
 */
export function getAuthorizedName(name: string): string | null {
  return isKerberosName(name) ? name : null;
}
