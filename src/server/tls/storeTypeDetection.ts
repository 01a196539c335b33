import { X509Certificate } from "node:crypto";
import { extname } from "node:path";
import { decodeText } from "../../node/textFile.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { JKS_MAGIC } from "./jks.ts";
import type { StoreSettings } from "./settingTypes.ts";

type StoreType = "JKS" | "PEM" | "PKCS12";

/**
 * Returns the store type from the setting or the file extension, like ZooKeeper's KeyStoreFileType. Unlike
 * ZooKeeper, also accepts .pfx.
 */
export function getConfiguredStoreType(settings: StoreSettings, settingName: string): StoreType {
  const type = (settings.type ?? "").toUpperCase();
  const typeOrExtension = type === "" ? extname(settings.location).toLowerCase() : type;
  switch (typeOrExtension) {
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
        `${settingName}.location=${settings.location} is a BCFKS store, which is not supported`,
        "convert it to PKCS12 with keytool -importkeystore",
        { code: "ERR_TLS_STORE" },
      );
    default:
      break;
  }
  if (type !== "") {
    throw new ZabraError(
      `${settingName}.type=${settings.type} is not a valid store type for ${settings.location}`,
      "use JKS, PEM or PKCS12",
      { code: "ERR_TLS_SETTING" },
    );
  }
  throw new ZabraError(
    `${settingName}.location=${settings.location}: cannot infer the store type from the file name`,
    `set ${settingName}.type to JKS, PEM or PKCS12`,
    { code: "ERR_TLS_SETTING" },
  );
}

/**
 * Detects the actual type of a store. Java reads both JKS and PKCS12 regardless of which of the two is
 * configured, and since Java 9, keytool writes PKCS12 to .jks files.
 */
export function resolveStoreType(
  bytes: Uint8Array,
  configuredType: StoreType,
  label: string,
  settingName: string,
): StoreType {
  const actualType = sniffStoreType(bytes);
  if (actualType === undefined) {
    throw new ZabraError(
      `${label} is empty or is not a ${configuredType} store`,
      "check that the path and file contents are correct",
      {
        code: "ERR_TLS_STORE",
      },
    );
  }
  if (actualType === "JCEKS") {
    throw new ZabraError(
      `${label} is a JCEKS store, which is not supported`,
      "convert it to PKCS12 with keytool -importkeystore",
      {
        code: "ERR_TLS_STORE",
      },
    );
  }
  if (actualType === configuredType || (actualType !== "PEM" && configuredType !== "PEM")) return actualType;
  if (actualType === "PKCS12" && isCertificate(bytes)) {
    throw new ZabraError(
      `${label} is a single DER-encoded certificate, not a PEM file`,
      "convert it with openssl x509 -inform DER -in <old> -out <new>",
      { code: "ERR_TLS_STORE" },
    );
  }
  throw new ZabraError(
    `${label} is configured as ${configuredType} but contains ${actualType}`,
    `set ${settingName}.type=${actualType}`,
    {
      code: "ERR_TLS_STORE",
    },
  );
}

function sniffStoreType(bytes: Uint8Array): StoreType | "JCEKS" | undefined {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (buffer.length >= 4 && buffer.readUInt32BE(0) === JKS_MAGIC) return "JKS";
  if (buffer.length >= 4 && buffer.readUInt32BE(0) === 0xcececece) return "JCEKS";
  if (buffer.length >= 2 && buffer[0] === 0x30 && buffer[1] >= 0x80) return "PKCS12";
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
