import { readUserFile } from "../../node/textFile.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import type { TlsRole } from "../tls/settings.ts";
import type { TlsServerOptions } from "../tls/types.ts";

/** Whether a client port uses TLS. If none does, `ssl.*` has no effect and its files are not opened. */
export function isTlsEnabled({ network }: ServerConfig): boolean {
  return network.secureClientAddress !== null || network.portUnification;
}

/**
 * Opens and validates the key and trust stores of the client ports. Throws ZabraError if they are unusable.
 * ZooKeeper does not validate the stores at startup, and instead fails every client connection.
 */
export async function openClientStores({ tls }: ServerConfig, role?: TlsRole): Promise<TlsServerOptions> {
  // Loading the TLS modules takes a tenth of the startup time, so servers without TLS skip it.
  const { createSecureContext } = await import("node:tls");
  const { buildSecureContextOptions } = await import("../tls/secureContext.ts");
  try {
    const options = buildSecureContextOptions(tls.settings, readUserFile, undefined, role);
    createSecureContext(options.context);
    return options;
  } catch (error) {
    throw error instanceof ZabraError ? error : new ZabraError(getErrorMessage(error), "", { cause: error });
  }
}
