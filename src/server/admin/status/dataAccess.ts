import { Perms } from "../../../../protocol/flags.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { AuthId } from "../../../core/auth/authId.ts";
import type { ZooKeeperServer } from "../../../core/requests/zooKeeperServer.ts";
import { noNode } from "../../../core/tree/nodeRef.ts";
import type { AuthConfig } from "../../config/authConfig.ts";
import type { ServerConfig } from "../../config/serverConfig.ts";

/** An operation on the whole tree. */
export type DataOperation = "download" | "replace";

const allPerms = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];

/**
 * What the operator interfaces may reveal or change for a caller: no more than a client with the same
 * identities could on the client port. DIFFERS: ZooKeeper lists paths to anybody, and checks only the ACL of
 * `/` before it sends or replaces all data.
 */
export class DataAccess {
  /** Whether the caller meets the authentication that the client ports require. */
  readonly isAdmitted: boolean;
  readonly #core: ZooKeeperServer;
  readonly #ids: readonly AuthId[];
  readonly #isUnrestricted: boolean;

  constructor(core: ZooKeeperServer, config: ServerConfig, ids: readonly AuthId[]) {
    this.#core = core;
    this.#ids = ids;
    this.#isUnrestricted = config.admin?.openToAnyone === true || hasScheme(ids, "super");
    this.isAdmitted =
      this.#isUnrestricted ||
      (hasRequiredScheme(config.auth, ids) && (!isCertificateRequired(config) || hasScheme(ids, "x509")));
  }

  /** Whether the caller may see the names of top-level znodes. */
  get canListRoot(): boolean {
    return this.canSeePath("/zookeeper");
  }

  /**
   * Returns whether the caller can list all ancestors of a path, which can be any string that a client has
   * watched. The znode need not exist, but its parent must, because a deleted parent may have hidden it.
   */
  canSeePath(path: string): boolean {
    if (this.#isUnrestricted || !this.isAdmitted) return this.isAdmitted;
    const { tree } = this.#core;
    const parent = tree.find(path.slice(0, Math.max(0, path.lastIndexOf("/"))));
    for (let node = parent; node !== noNode; node = tree.getParent(node))
      if (!this.#isAllowed(tree.getAcl(node), Perms.READ)) return false;
    return parent !== noNode;
  }

  /**
   * Returns `path` if the caller can discover the znode by calling getChildren from the root down. Otherwise
   * returns the nearest discoverable ancestor. A deleted znode is never discoverable, because its parent's
   * ACL may have hidden its name.
   */
  findListablePath(path: string): string {
    const { tree } = this.#core;
    let listablePath = "/";
    let end = 0;
    while (
      listablePath !== path &&
      this.isAdmitted &&
      this.#isAllowed(tree.getAcl(tree.find(listablePath)), Perms.READ)
    ) {
      end = path.indexOf("/", end + 1);
      const next = end === -1 ? path : path.slice(0, end);
      if (tree.find(next) === noNode) break;
      listablePath = next;
    }
    return listablePath;
  }

  /** Returns whether the ACLs of all znodes outside `/zookeeper` permit the operation. */
  canPerform(operation: DataOperation): boolean {
    if (this.#isUnrestricted || !this.isAdmitted) return this.isAdmitted;
    return this.#core.tree.isEveryUserAcl((acl) =>
      getRequiredPerms(operation, acl).every((perm) => this.#isAllowed(acl, perm)),
    );
  }

  #isAllowed(acl: readonly ACL[], perm: number): boolean {
    return this.#core.options.access.isAllowed(acl, perm, this.#ids);
  }
}

function getRequiredPerms(operation: DataOperation, acl: readonly ACL[]): readonly number[] {
  if (operation === "replace") return allPerms;
  // A snapshot contains the password hashes that getACL reveals only with the ADMIN permission.
  return acl.some(({ id }) => id.scheme === "digest") ? [Perms.READ, Perms.ADMIN] : [Perms.READ];
}

function hasScheme(ids: readonly AuthId[], scheme: string): boolean {
  return ids.some((id) => id.scheme === scheme);
}

/** Returns whether the identities satisfy `enforce.auth.*` and `sessionRequireClientSASLAuth`. */
export function hasRequiredScheme(auth: AuthConfig, ids: readonly AuthId[]): boolean {
  const schemes = ["super", ...auth.enforceAuthSchemes];
  return !auth.enforceAuthEnabled || ids.some(({ scheme }) => schemes.includes(scheme));
}

/** Returns true if the only client port is a TLS port that rejects clients without a certificate. */
export function isCertificateRequired({ network, tls }: ServerConfig): boolean {
  return (
    network.clientAddress === null &&
    network.secureClientAddress !== null &&
    /^(need)?$/i.test(tls.settings.clientAuth ?? "")
  );
}
