import { X509Certificate } from "node:crypto";
import { ZabraError } from "../../core/zabraError.ts";
import { extname } from "node:path";

import { decodeText } from "../../node/textFile.ts";
import { JKS_MAGIC } from "./jks.ts";
import type { StoreSettings } from "./tlsDefaults.ts";

export type StoreKind = "JKS" | "PEM" | "PKCS12";

/**
 * Returns the store type from the setting or the file extension, like ZooKeeper's KeyStoreFileType. Unlike
 * ZooKeeper, also accepts .pfx.
 */
export function storeKind(settings: StoreSettings, name: string): StoreKind {
  const type = (settings.type ?? "").toUpperCase();
  const named = type === "" ? extname(settings.location).toLowerCase() : type;
  switch (named) {
    case "JKS":
    case ".jks":
      return "JKS";
    case "PEM":
    case ".pem":
      return "PEM";
    case "PKCS12":
    case ".p12":
    case ".pfx":
      return "PKCS12";
    case "BCFKS":
    case ".bcfks":
      throw new ZabraError(
        `${name}.location=${settings.location} is a BCFKS store, which is not supported`,
        "convert it to PKCS12 with keytool -importkeystore",
        { code: "ERR_TLS_STORE" },
      );
    default:
      break;
  }
  if (type !== "") {
    throw new ZabraError(
      `${name}.type=${settings.type} of ${settings.location} is unknown`,
      "set JKS, PEM or PKCS12",
      { code: "ERR_TLS_SETTING" },
    );
  }
  throw new ZabraError(
    `${name}.location=${settings.location}: the name tells no type`,
    `set ${name}.type to JKS, PEM or PKCS12`,
    { code: "ERR_TLS_SETTING" },
  );
}

/**
 * Detects the actual type of a store. Java reads both JKS and PKCS12 regardless of which of the two is
 * configured, and since Java 9, keytool writes PKCS12 to .jks files.
 */
export function storeKindOf(bytes: Uint8Array, named: StoreKind, where: string, name: string): StoreKind {
  const found = sniffStore(bytes);
  if (found === undefined) {
    throw new ZabraError(`${where} is empty or holds no ${named} store`, "check the file", {
      code: "ERR_TLS_STORE",
    });
  }
  if (found === "JCEKS") {
    throw new ZabraError(`${where} is a JCEKS store`, "convert it to PKCS12 with keytool -importkeystore", {
      code: "ERR_TLS_STORE",
    });
  }
  if (found === named || (found !== "PEM" && named !== "PEM")) return found;
  if (found === "PKCS12" && isCertificate(bytes)) {
    throw new ZabraError(
      `${where} is a single certificate in DER, not PEM`,
      "convert it with openssl x509 -inform DER -in <old> -out <new>",
      { code: "ERR_TLS_STORE" },
    );
  }
  throw new ZabraError(`${where} is taken for ${named} but holds ${found}`, `set ${name}.type=${found}`, {
    code: "ERR_TLS_STORE",
  });
}

function sniffStore(bytes: Uint8Array): StoreKind | "JCEKS" | undefined {
  const start = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (start.length >= 4 && start.readUInt32BE(0) === JKS_MAGIC) return "JKS";
  if (start.length >= 4 && start.readUInt32BE(0) === 0xcececece) return "JCEKS";
  if (start.length >= 2 && start[0] === 0x30 && start[1] >= 0x80) return "PKCS12";
  return isPem(bytes) ? "PEM" : undefined;
}

function isCertificate(bytes: Uint8Array): boolean {
  try {
    return new X509Certificate(bytes).raw.length > 0;
  } catch {
    return false;
  }
}

function isPem(bytes: Uint8Array): boolean {
  try {
    return decodeText(bytes).includes("-----BEGIN ");
  } catch {
    return false;
  }
}
