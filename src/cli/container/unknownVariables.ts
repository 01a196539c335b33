import { ZabraError } from "../../util/zabraError.ts";
import type { ImageName } from "./settingTables.ts";
import { isOff, type Variables } from "./variables.ts";

const imagePrefix = /^(ZOO_|ZOOKEEPER_|KAFKA_JMX_|BITNAMI_)/;

/** Variables that the server or its scripts read, or that the server reports by itself. */
const serverVariable = /^ZOO_(MY_ID|HEAP_SIZE|LOG_FILE|NOEXEC|DATADIR_AUTOCREATE_DISABLE)$/;

/** Prefixes that only Bitnami's image uses, so that even a misspelled variable identifies the image. */
const bitnamiPrefix = /^ZOO_(TLS|ENABLE)_/;

const securityWord = /_(SSL|TLS|SASL|AUTH\w*|SECUR\w+|KERBEROS|ACL)(_|$)/;

/**
 * Variables with a security word that configure clients, or that guides recommend although neither an image
 * nor ZooKeeper reads them.
 */
const harmlessSecurityVariable =
  /_(SASL_(ENABLED|CLIENT\w*|MECHANISM\w*)|SET_ACL|SSL_CLIENT_ENABLE|REQUIRE_?CLIENT_?AUTH_?SCHEME|(AUTH|SASL)_(USER|USERNAME|PASSWORD))$/;

/**
 * Warns about the variables with an image's prefix that had no effect. Throws if such a variable requests
 * security, and the container is configured for the image that owns the prefix. In other containers, the
 * variable probably comes from an environment file that is shared with clients.
 */
export function reportUnknownVariables(variables: Variables, images: readonly ImageName[]): void {
  const names = variables.unhandledNames.filter(
    (name) => imagePrefix.test(name) && !serverVariable.test(name),
  );
  const securityNames = names.filter(
    (name) =>
      (bitnamiPrefix.test(name) || images.includes(name.startsWith("ZOO_") ? "Bitnami" : "Confluent")) &&
      name.startsWith("ZOO") &&
      securityWord.test(name) &&
      !harmlessSecurityVariable.test(name) &&
      !isOff(variables.peek(name) ?? ""),
  );
  if (securityNames.length > 0)
    throw new ZabraError(
      `${securityNames.join(", ")}: unknown security variable, so the server would start without this protection`,
      "correct the name, or remove the variable and put the setting in ZOO_CFG_EXTRA",
    );
  for (const name of names) variables.get(name);
  if (names.length > 0)
    variables.warnings.push(
      `ignoring ${names.join(", ")}: no effect in this container; to change a setting, use ZOO_CFG_EXTRA`,
    );
}
