import { Perms } from "../../../protocol/flags.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";

/** The HTTP status and error message for a rejected command. */
export interface Refusal {
  readonly status: number;
  readonly error: string;
}

/** An authenticated client that has all permissions on `/`. */
export interface Login {
  readonly scheme: string;
  /** User name for logs, or null if the client did not provide one. */
  readonly user: string | null;
  /**
   * The identity to which the ACL of `/` grants all permissions: this user, the client's IP address, or
   * everyone. A superuser bypasses the ACL.
   */
  readonly grantedTo: "user" | "address" | "everybody";
  /** Whether the credentials contain the superuser's name with a wrong password. */
  readonly isWrongSuper: boolean;
}

/** A parsed `Authorization: <scheme> [data]` header, such as `digest super:secret`. */
export interface Credentials {
  readonly scheme: string;
  /** Null if the header contains only the scheme. */
  readonly data: Buffer | null;
}

/** Schemes that can authenticate an HTTP request. All other schemes require a ZooKeeper client connection. */
const schemes: ReadonlySet<string> = new Set(["digest", "x509", "ip"]);

const notAuthenticated: Refusal = { status: 401, error: "Not authenticated" };
const noCertificate: Refusal = {
  status: 401,
  error:
    "Not authenticated: the client has shown no certificate; only with admin.forceHttps=true and " +
    "admin.needClientAuth=true is it asked for one",
};

/** Parses an Authorization header. Returns null if the format or scheme is not supported. */
export function credentialsIn(authorization: string): Credentials | null {
  const [scheme = "", data, ...more] = authorization.replace(/(?<! ) +$/, "").split(" ");
  if (more.length > 0 || !schemes.has(scheme)) return null;
  // Node decodes each header byte as one character (latin1).
  return { scheme, data: data === undefined ? null : Buffer.from(data, "latin1") };
}

/**
 * Authenticates a request as ZooKeeper does (Commands.handleAuthentication). The client must have all
 * permissions on `/`.
 *
 * @param credentials Undefined if the request has no Authorization header.
 * @param identities Identities derived from the client certificate.
 */
export function checkLogin(
  credentials: Credentials | null | undefined,
  remoteAddress: string,
  identities: readonly AuthId[],
  { options: { access }, tree }: ZooKeeperServer,
): Login | Refusal {
  if (credentials === undefined) return { status: 401, error: "Auth info is missing for the command" };
  if (credentials === null) return notAuthenticated;
  const { scheme, data } = credentials;
  const result = access.authenticate(scheme, data, { remoteAddress, authIds: identities });
  if (!result.ok) return scheme === "x509" && identities.length === 0 ? noCertificate : notAuthenticated;
  // A certificate can also identify the client as the superuser.
  const ids = [...(scheme === "x509" ? identities : []), ...result.add];
  const acl = tree.acl(tree.find("/"));
  const each = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];
  if (!each.every((perm) => access.allows(acl, perm, ids))) return { status: 403, error: "Not authorized" };
  const own = ids.find((id) => id.scheme === scheme);
  // A value without a colon could be a password, so it must not be logged as a user name.
  const isSecret = scheme === "digest" && data?.includes(":") !== true;
  return {
    scheme,
    user: own === undefined || isSecret ? null : access.userName(own),
    grantedTo: !access.allowsByName(acl, Perms.ALL, ids) ? "everybody" : scheme === "ip" ? "address" : "user",
    isWrongSuper: result.isWrongSuper === true,
  };
}
