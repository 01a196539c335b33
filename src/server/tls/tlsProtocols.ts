import { constants } from "node:crypto";
import { Notice, ZabraError } from "../../core/zabraError.ts";
import type { SecureVersion } from "node:tls";

import type { TlsSettings } from "./tlsDefaults.ts";

/** Enabled protocols in the format that node:tls expects. */
export interface ProtocolOptions {
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
  /** Bitmask of SSL_OP_NO_… flags, or 0 for none. */
  readonly secureOptions: number;
  /** Warnings about configured protocols that remain disabled. */
  readonly warnings: readonly Notice[];
}

/** Protocols that all current JVMs disable (jdk.tls.disabledAlgorithms). Configuring them has no effect. */
const DISABLED: ReadonlySet<string> = new Set(["SSLv2Hello", "SSLv3", "TLSv1", "TLSv1.1"]);

/**
 * Returns the protocols that a server offers, as in ZooKeeper 3.9.6:
 *
 * - If enabledProtocols is set, it is used as is.
 * - Otherwise, if `protocol` is set, only that protocol is enabled. On a peer port, the values TLSv1.3 and
 *   TLS are ignored.
 * - Otherwise, TLSv1.3 and TLSv1.2 are enabled.
 *
 * Throws {@link ZabraError} if a name is unknown or no usable protocol remains.
 */
export function protocolOptions(settings: TlsSettings): ProtocolOptions {
  const { prefix, enabledProtocols, protocol } = settings;
  const setting = enabledProtocols === undefined ? `${prefix}protocol` : `${prefix}enabledProtocols`;
  const bringsBoth =
    protocol === undefined || (prefix === "ssl.quorum." && ["TLSv1.3", "TLS"].includes(protocol));
  const text = enabledProtocols ?? (bringsBoth ? "TLSv1.3,TLSv1.2" : protocol);
  const names = text.split(",");
  for (const name of names) {
    if (name !== "TLSv1.2" && name !== "TLSv1.3" && !DISABLED.has(name)) {
      throw new ZabraError(
        `${setting}=${text}: the protocol "${name}" is unknown`,
        "use TLSv1.2 and TLSv1.3, with a comma between and no blanks",
        { code: "ERR_TLS_SETTING" },
      );
    }
  }
  const versions = (["TLSv1.2", "TLSv1.3"] as const).filter((version) => names.includes(version));
  const off = names.filter((name) => DISABLED.has(name));
  if (versions.length === 0) {
    throw new ZabraError(
      `${setting}=${text}: only protocols that are switched off for their weakness`,
      "use TLSv1.2 or TLSv1.3",
      { code: "ERR_TLS_SETTING" },
    );
  }
  return {
    minVersion: versions[0],
    maxVersion: versions[versions.length - 1],
    // ZooKeeper also disables renegotiation, through jdk.tls.rejectClientInitiatedRenegotiation.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    warnings: off.map(
      (name) => new Notice("warn", `${setting}: ${name} stays off, as in current JVMs, since it is weak`),
    ),
  };
}
