import { readFileSync } from "node:fs";
import type { TlsForm } from "../../client/node/tlsForm.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError } from "../../node/textFile.ts";
import { loadKeyStore, loadTrustStore } from "../../server/tls/keyStore.ts";
import type { StoreSettings } from "../../server/tls/tlsDefaults.ts";
import { isTrue, type ClientProperties } from "./clientProperties.ts";
import type { ConnectionForm } from "./connectionForm.ts";

/**
 * Returns the TLS options, or undefined for a plaintext connection. PEM files on the command line take
 * precedence over stores that are configured through properties. Throws a `ZabraError` if a file or store is
 * unusable.
 */
export function readClientTls(
  properties: ClientProperties,
  { ca, cert, key }: ConnectionForm["pem"],
): TlsForm | undefined {
  const hasPem = ca !== undefined || cert !== undefined || key !== undefined;
  if (!hasPem && !isTrue(properties.get("zookeeper.client.secure"))) return undefined;
  if ((cert === undefined) !== (key === undefined))
    throw new ZabraError("--cert and --key belong together: give the certificate and its key");
  const verifies = properties.get("zookeeper.ssl.hostnameVerification");
  return {
    ...trusted(properties, ca),
    ...(cert === undefined || key === undefined
      ? ownKey(properties)
      : { cert: readPem("--cert", cert), key: readPem("--key", key) }),
    ...(verifies !== undefined && !isTrue(verifies) ? { anyName: true } : {}),
  };
}

function trusted(properties: ClientProperties, ca: string | undefined): { ca?: string | string[] } {
  if (ca !== undefined) return { ca: readPem("--ca", ca) };
  const name = "zookeeper.ssl.trustStore";
  const store = storeOf(properties, name);
  return store === undefined ? {} : { ca: loadTrustStore(store, readFileSync, name) };
}

function ownKey(properties: ClientProperties): { cert?: string; key?: string } {
  const dedicated = "zookeeper.ssl.client.keyStore";
  const name = storeOf(properties, dedicated) === undefined ? "zookeeper.ssl.keyStore" : dedicated;
  const store = storeOf(properties, name);
  if (store === undefined) return {};
  const [{ cert, key }] = loadKeyStore(store, readFileSync, name);
  return { cert, key };
}

function storeOf(properties: ClientProperties, name: string): StoreSettings | undefined {
  const location = properties.get(`${name}.location`);
  if (location === undefined || location === "") return undefined;
  return {
    location,
    password: properties.get(`${name}.password`),
    passwordPath: properties.get(`${name}.passwordPath`),
    type: properties.get(`${name}.type`),
  };
}

function readPem(option: string, file: string): string {
  try {
    return readFileSync(file, "latin1");
  } catch (error) {
    throw fileError(`${option} ${file} cannot be read`, error);
  }
}
