import type { ACL } from "../../../protocol/records/client.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { AccessGuard } from "../../server/admin/auth.ts";
import { identifyCaller, type Caller } from "../../server/admin/forwardedHeaders.ts";
import type { AdminContext } from "../../server/admin/http/context.ts";
import type { HttpExchange } from "../../server/admin/http/router.ts";
import { isCertificateRequired } from "../../server/admin/status/dataAccess.ts";
import { isLoopback } from "../../server/config/hostNames.ts";
import type { PeerCertificates } from "../../server/tls/certificateVerifier.ts";
import type { SessionRejection } from "../messages/environment.ts";
import type { AccessEvent } from "../messages/feed.ts";
import type { FeedRecorder } from "./historyRecorder.ts";

/** What the server knows about the client of a WebSocket when it accepts the upgrade. */
export interface WebSocketPeer {
  readonly caller: Caller;
  readonly certificates: PeerCertificates | undefined;
  /** The identities that `CertificateAuthenticator` derived from the certificates. */
  readonly certificateIds: readonly AuthId[];
}

/**
 * The permissions of one feed connection. They come only from that connection: its address, its certificate
 * and the credentials that it has sent. As in ZooKeeper, a session's ID and password convey no identity.
 */
export class FeedAccess {
  /** The identities that determine which paths the console may see. */
  authIds: readonly AuthId[];
  /** Whether the console may see sessions, transactions and the configuration. */
  adminState: AccessEvent["login"];
  readonly #context: AdminContext;
  readonly #guard: AccessGuard;
  readonly #peer: WebSocketPeer;
  readonly #isExempt: boolean;
  /** The AdminServer credentials, if they were accepted. */
  #adminCredentials: string | null = null;
  /** The ACL of `/` on which `adminState` is based, or null if the state must be evaluated again. */
  #rootAcl: readonly ACL[] | null = null;

  constructor(context: AdminContext, guard: AccessGuard, peer: WebSocketPeer) {
    const { caller, certificateIds } = peer;
    this.#context = context;
    this.#guard = guard;
    // The `ip` scheme uses the same address as on `/zk`, for AdminServer credentials too.
    this.#peer = { ...peer, caller: { ...caller, address: caller.clientAddress } };
    this.#isExempt = isAuthExempt(context, caller);
    this.authIds = [{ scheme: "ip", id: caller.clientAddress }, ...certificateIds];
    this.adminState = this.#isExempt ? "free" : "needed";
    this.refreshAdminState();
  }

  /** Adds the identities of `<user>:<password>`. Resolves to false if the caller is throttled. */
  async addDigest(credentials: string, aclSource: NonNullable<FeedRecorder["aclSource"]>): Promise<boolean> {
    const ids = await this.#guard.authenticateDigest(credentials, this.#peer.caller, aclSource);
    this.authIds = [...this.authIds, ...(ids ?? [])];
    return ids !== null;
  }

  /** Verifies AdminServer credentials. Resolves to the reason they were rejected, or null. */
  async authenticateAdmin(credentials: string): Promise<string | null> {
    if (this.adminState === "free") return null;
    const { caller, certificates } = this.#peer;
    const rejection = await this.#guard.verifyCredentials(credentials, caller, certificates);
    this.#adminCredentials = rejection === null ? credentials : null;
    this.adminState = rejection === null ? "given" : "needed";
    this.#rootAcl = null;
    if (rejection === null) return null;
    const { config, unlistedObserver } = this.#context;
    // The AdminServer's own advice is about HTTP headers, which a login form cannot send.
    if (unlistedObserver !== undefined || ![401, 403].includes(rejection.status)) return rejection.error;
    return config.auth.superDigest === undefined
      ? "Wrong username or password, or the ACL of / does not grant this user all permissions by name. " +
          "This server has no superuser. To add one, set DigestAuthenticationProvider.superDigest in zoo.cfg."
      : "Wrong username or password, or this user is not an administrator.";
  }

  /**
   * Applies the current ACL of `/`, and returns whether `adminState` changed. Without a leader, the ACL
   * cannot change on this server, so the console keeps its views.
   */
  refreshAdminState(): boolean {
    const tree = this.#context.stateMachines.core?.tree;
    if (this.#isExempt || tree === undefined) return false;
    const rootAcl = tree.getAcl(tree.find("/"));
    if (rootAcl === this.#rootAcl) return false;
    this.#rootAcl = rootAcl;
    const { caller, certificateIds } = this.#peer;
    const isAuthorized = (credentials: string | null): boolean =>
      credentials !== null && this.#guard.isAuthorized(credentials, caller, certificateIds);
    const previousState = this.adminState;
    // The `ip` scheme needs no secret.
    this.adminState = isAuthorized("ip") ? "free" : isAuthorized(this.#adminCredentials) ? "given" : "needed";
    return this.adminState !== previousState;
  }
}

export const missingCertificateMessage =
  "the client port requires a certificate, so a WebSocket does too; connect over HTTPS " +
  "(admin.needClientAuth=true) with a certificate that ssl.trustStore accepts, or run zabra console with " +
  "that certificate";

/** Returns true if the server rejects all WebSockets of a client with these certificate identities. */
export function isCertificateMissing({ config }: AdminContext, identities: readonly AuthId[]): boolean {
  return identities.length === 0 && isCertificateRequired(config) && config.admin?.openToAnyone !== true;
}

/** Returns why the server would reject a session that this caller opens without a login, or null. */
export async function findSessionRejection(
  context: AdminContext,
  guard: AccessGuard,
  { request, certificates }: HttpExchange,
): Promise<SessionRejection | null> {
  const { useXForwardedFor, enforceAuthEnabled, enforceAuthSchemes: schemes } = context.config.auth;
  const { clientAddress } = identifyCaller(request, useXForwardedFor);
  const { identities, error, isDenied } = await guard.certificateAuthenticator.authenticate(
    certificates,
    clientAddress,
  );
  const isMissing = isCertificateMissing(context, identities);
  if (isMissing || isDenied === true) {
    const cause = isMissing ? missingCertificateMessage : error;
    return { reason: `The server rejects this browser: ${cause}.`, acceptsPassword: false };
  }
  const heldSchemes = ["ip", ...identities.map(({ scheme }) => scheme)];
  if (!enforceAuthEnabled || heldSchemes.some((scheme) => schemes.includes(scheme))) return null;
  if (schemes.includes("digest"))
    return { reason: "The server requires authentication. Log in to browse znodes.", acceptsPassword: true };
  const reason =
    `The server requires ${schemes.join(" or ")} authentication, so no password can open a session here. ` +
    "To browse znodes, run zabra console with those credentials.";
  return { reason, acceptsPassword: false };
}

/**
 * Returns true if a console may skip authentication: the server listens only on loopback addresses, and the
 * request did not come through a proxy. The console of `zabra observe` always requires authentication.
 */
function isAuthExempt({ config, unlistedObserver }: AdminContext, { isLocal }: Caller): boolean {
  if (unlistedObserver !== undefined) return false;
  const { admin, network } = config;
  const hosts = [admin?.address, network.clientAddress, network.secureClientAddress].flatMap(
    (address) => address ?? [],
  );
  return isLocal && hosts.every(({ host }) => host !== null && isLoopback(host));
}
