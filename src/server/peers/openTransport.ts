import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { QuorumSaslConfig } from "../config/quorumSecurityConfig.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";
import type { DataPlace } from "../kerberos/kerberosEnvironment.ts";
import type { TlsLog } from "../tls/tlsServerOptions.ts";
import type { KnownHosts } from "./peerTls.ts";
import { PeerTransport, type PeerLogins } from "./peerTransport.ts";

/**
 * Creates the configured server-to-server transport. Rejects with ZabraError if a key or trust store is
 * unusable.
 */
export async function openTransport(
  { tls, sasl, tcpKeepAlive, openingMsMax }: EnsembleConfig,
  log: TlsLog,
  knownHosts: KnownHosts,
  place: DataPlace,
): Promise<PeerTransport> {
  const logins = sasl === null ? null : await openLogins(sasl, place, openingMsMax, log, knownHosts);
  if (tls === null) return new PeerTransport(null, logins, tcpKeepAlive);
  const { PeerTls } = await import("./peerTls.ts");
  try {
    return new PeerTransport(new PeerTls(tls, log, knownHosts), logins, tcpKeepAlive);
  } catch (error) {
    logins?.close?.();
    throw error instanceof ZabraError ? error : new ZabraError(errorText(error), "", { cause: error });
  }
}

/** Sets up authentication between servers. Modules are loaded on demand to keep startup fast. */
async function openLogins(
  sasl: QuorumSaslConfig,
  place: DataPlace,
  patienceMs: number,
  log: TlsLog,
  knownHosts: KnownHosts,
): Promise<PeerLogins> {
  const { QuorumSasl } = await import("./quorumSasl.ts");
  const warn = (message: string): void => log.warn(message);
  const { kerberos, ...passwordConfig } = sasl;
  const passwords = new QuorumSasl({ ...passwordConfig, patienceMs, warn });
  if (kerberos === null) return passwords;
  const { openQuorumKerberos } = await import("./openQuorumKerberos.ts");
  return openQuorumKerberos(kerberos, place, {
    passwords,
    isRequired: sasl.isRequired,
    patienceMs,
    warn,
    knownHosts,
  });
}
