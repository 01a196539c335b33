import type { AdminTlsConfig } from "../config/serverConfig.ts";
import { readStoreFile } from "../net/clientTls.ts";
import { buildSecureContextOptions } from "../tls/secureContext.ts";
import { StoreKeeper } from "../tls/certReload.ts";
import { TlsAcceptor } from "../tls/tlsAcceptor.ts";
import type { TlsLog } from "../tls/tlsServerOptions.ts";

/** Maximum number of pending TLS handshakes. This port handles few connections. */
const handshakesMax = 50;

/**
 * HTTPS support for the AdminServer, which uses the quorum key and trust stores (`ssl.quorum.*`), and for the
 * metrics endpoint, which has its own stores.
 */
export class AdminTls {
  readonly #acceptor: TlsAcceptor;
  readonly #stores: StoreKeeper;

  /**
   * Throws ZabraError if a key store or trust store is unusable.
   *
   * @param name Name of the port in log messages.
   */
  constructor({ settings, reload }: AdminTlsConfig, log: TlsLog, name = "AdminServer") {
    const server = buildSecureContextOptions(settings, readStoreFile);
    for (const warning of server.warnings) log.warn(`${name}: ${warning.text}`);
    this.#acceptor = new TlsAcceptor({
      server,
      settings,
      outstandingHandshakeLimit: handshakesMax,
      log: { warn: (text) => log.warn(`${name}: ${text}`) },
      admitsAll:
        settings.prefix === "ssl.quorum."
          ? "admin.needClientAuth=false"
          : `${settings.prefix}need.client.auth=false`,
    });
    this.#stores = new StoreKeeper(server, {
      settings,
      readFile: readStoreFile,
      isOn: reload,
      apply: (changed) => this.#acceptor.setContext(changed),
      log,
    });
  }

  readonly acceptTls: TlsAcceptor["acceptTls"] = (...call) => this.#acceptor.acceptTls(...call);
  readonly acceptUnified: TlsAcceptor["acceptUnified"] = (...call) => this.#acceptor.acceptUnified(...call);

  close(): void {
    this.#acceptor.close();
    this.#stores.close();
  }
}
