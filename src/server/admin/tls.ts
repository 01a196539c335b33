import { readUserFile } from "../../node/textFile.ts";
import type { AdminTlsConfig } from "../config/serverConfig.ts";
import { TlsAcceptor } from "../tls/acceptor.ts";
import { StoreMonitor } from "../tls/certificateReload.ts";
import { buildSecureContextOptions } from "../tls/secureContext.ts";
import type { TlsLog } from "../tls/types.ts";

/** Maximum number of pending TLS handshakes. The limit is low because HTTP ports have few connections. */
const maxPendingHandshakes = 50;

/**
 * HTTPS support for the AdminServer, which uses the quorum key and trust stores (`ssl.quorum.*`), and for the
 * metrics endpoint, which has its own stores.
 */
export class AdminTls {
  readonly #acceptor: TlsAcceptor;
  readonly #storeMonitor: StoreMonitor;

  /**
   * Throws ZabraError if a key store or trust store is unusable.
   *
   * @param name Prefix for log messages.
   */
  constructor({ settings, shouldReload }: AdminTlsConfig, log: TlsLog, name = "AdminServer") {
    const serverOptions = buildSecureContextOptions(settings, readUserFile);
    for (const warning of serverOptions.warnings) log.warn(`${name}: ${warning.text}`);
    this.#acceptor = new TlsAcceptor({
      server: serverOptions,
      settings,
      outstandingHandshakeLimit: maxPendingHandshakes,
      log: { warn: (text) => log.warn(`${name}: ${text}`) },
      // `CertificateAuthenticator` validates the chain again, against the client trust store.
      needsFullChain: settings.prefix === "ssl.quorum." && serverOptions.clientAuth === "NEED",
      noClientAuthSetting:
        settings.prefix === "ssl.quorum."
          ? "admin.needClientAuth=false, which lets any client read session IDs and private paths, and " +
            "disables x509 authorization"
          : `${settings.prefix}need.client.auth=false, which lets any client read the metrics`,
    });
    this.#storeMonitor = new StoreMonitor(serverOptions, {
      settings,
      readFile: readUserFile,
      isOn: shouldReload,
      apply: (reloadedOptions) => this.#acceptor.setContext(reloadedOptions),
      log,
    });
  }

  readonly acceptTls: TlsAcceptor["acceptTls"] = (...args) => this.#acceptor.acceptTls(...args);
  readonly acceptUnified: TlsAcceptor["acceptUnified"] = (...args) => this.#acceptor.acceptUnified(...args);

  close(): void {
    this.#acceptor.close();
    this.#storeMonitor.close();
  }
}
