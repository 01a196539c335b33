import { Perms } from "../../../protocol/flags.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";

/** Why a client may not run a command: status and error text of the answer. */
export interface Refusal {
  readonly status: number;
  readonly error: string;
}

/** Somebody who may do everything at `/`. */
export interface Login {
  readonly scheme: string;
  /** Name for logs. Null if the client has given none. */
  readonly user: string | null;
  /**
   * To whom the ACL of `/` grants everything: this user, the client's address, or everybody. A super user
   * needs no ACL.
   */
  readonly grantedTo: "user" | "address" | "everybody";
  /** Whether it names the super user with another password. */
  readonly isWrongSuper: boolean;
}

/** The header `Authorization: <scheme> [data]`, such as `digest super:secret`. */
export interface Credentials {
  readonly scheme: string;
  /** Null if there is none. */
  readonly data: Buffer | null;
}

/** Schemes that can judge an HTTP request. The others need a connection of a ZooKeeper client. */
const schemes: ReadonlySet<string> = new Set(["digest", "x509", "ip"]);

const notAuthenticated: Refusal = { status: 401, error: "Not authenticated" };
const noCertificate: Refusal = {
  status: 401,
  error:
    "Not authenticated: the client has shown no certificate; only with admin.forceHttps=true and " +
    "admin.needClientAuth=true is it asked for one",
};

/** Returns the login that a request asks for, or null if the header has another form. */
export function credentialsIn(authorization: string): Credentials | null {
  const [scheme = "", data, ...more] = authorization.replace(/(?<! ) +$/, "").split(" ");
  if (more.length > 0 || !schemes.has(scheme)) return null;
  // Node gives each byte of a header as one character.
  return { scheme, data: data === undefined ? null : Buffer.from(data, "latin1") };
}

/**
 * Checks a login as Apache does (Commands.handleAuthentication). The client needs every permission on `/`.
 *
 * @param credentials Undefined if the request has no such header.
 * @param identities Ids that the client's certificate gives it.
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
  // A certificate may also make its owner the super user.
  const ids = [...(scheme === "x509" ? identities : []), ...result.add];
  const acl = tree.acl(tree.find("/"));
  const each = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];
  if (!each.every((perm) => access.allows(acl, perm, ids))) return { status: 403, error: "Not authorized" };
  const own = ids.find((id) => id.scheme === scheme);
  // A name without a colon may be a password.
  const isSecret = scheme === "digest" && data?.includes(":") !== true;
  return {
    scheme,
    user: own === undefined || isSecret ? null : access.userName(own),
    grantedTo: !access.allowsByName(acl, Perms.ALL, ids) ? "everybody" : scheme === "ip" ? "address" : "user",
    isWrongSuper: result.isWrongSuper === true,
  };
}
