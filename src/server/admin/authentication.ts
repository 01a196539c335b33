import { Perms } from "../../../protocol/flags.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";

/** The HTTP status and error message for a rejected command. */
export interface Rejection {
  readonly status: number;
  readonly error: string;
}

/** An authenticated client that has all permissions on `/`. */
export interface Principal {
  readonly scheme: string;
  /** User name for logs, or null if the client did not provide one. */
  readonly user: string | null;
  /**
   * Who is granted all permissions by the ACL of `/`: this user, the client's IP address, or everyone. The
   * superuser bypasses the ACL and counts as `user`.
   */
  readonly grantedTo: "user" | "address" | "everybody";
  /** Whether the credentials contain the superuser's name with a wrong password. */
  readonly hasWrongSuperPassword: boolean;
}

/** A parsed `Authorization: <scheme> [data]` header, such as `digest super:secret`. */
export interface Credentials {
  readonly scheme: string;
  /** The text after the scheme, or null if the header contains only the scheme. */
  readonly data: Buffer | null;
}

/** Schemes that can authenticate an HTTP request. All other schemes require a ZooKeeper client connection. */
const httpAuthSchemes: ReadonlySet<string> = new Set(["digest", "x509", "ip"]);

const notAuthenticatedRejection: Rejection = { status: 401, error: "Not authenticated" };
const noCertificateRejection: Rejection = {
  status: 401,
  error:
    "Not authenticated: no client certificate was presented; the server requests a certificate only if " +
    "the request uses HTTPS and admin.needClientAuth=true",
};

/** Parses an Authorization header. Returns null if the format or scheme is not supported. */
export function parseCredentials(authorization: string): Credentials | null {
  const [scheme = "", data, ...extraParts] = authorization.replace(/(?<! ) +$/, "").split(" ");
  if (extraParts.length > 0 || !httpAuthSchemes.has(scheme)) return null;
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
export function authenticateRequest(
  credentials: Credentials | null | undefined,
  remoteAddress: string,
  identities: readonly AuthId[],
  { options: { access }, tree }: ZooKeeperServer,
): Principal | Rejection {
  if (credentials === undefined) return { status: 401, error: "Auth info is missing for the command" };
  if (credentials === null) return notAuthenticatedRejection;
  const { scheme, data } = credentials;
  const result = access.authenticate(scheme, data, { remoteAddress, authIds: identities });
  if (!result.ok)
    return scheme === "x509" && identities.length === 0 ? noCertificateRejection : notAuthenticatedRejection;
  // A certificate can also identify the client as the superuser.
  const ids = [...(scheme === "x509" ? identities : []), ...result.addedIds];
  const acl = tree.getAcl(tree.find("/"));
  const requiredPerms = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];
  if (!requiredPerms.every((perm) => access.isAllowed(acl, perm, ids)))
    return { status: 403, error: "Not authorized" };
  const schemeId = ids.find((id) => id.scheme === scheme);
  // A value without a colon could be a password, so it must not be logged as a user name.
  const isSecret = scheme === "digest" && data?.includes(":") !== true;
  return {
    scheme,
    user: schemeId === undefined || isSecret ? null : access.getUserName(schemeId),
    grantedTo: !access.isExplicitlyAllowed(acl, Perms.ALL, ids)
      ? "everybody"
      : scheme === "ip"
        ? "address"
        : "user",
    hasWrongSuperPassword: result.isWrongSuperPassword === true,
  };
}
