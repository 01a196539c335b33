import { createHash } from "node:crypto";
import { parseLogLevel } from "../../server/log/levels.ts";
import { hasOnlyCompleteLogs, type DataLocation } from "./dataLocation.ts";
import { CONFLUENT_OPTION_VARIABLES, securityKey, type ImageName } from "./settingTables.ts";
import { isOff, unquote, type Variables } from "./variables.ts";

/** Matches the options in KAFKA_OPTS that apply only to a ZooKeeper server. */
const serverOnlyOption = /-Dzookeeper\.(authProvider\.|sessionRequireClientSASLAuth|enforce\.auth\.|4lw\.)/;

/** Returns the variables of Kafka's start script that the server must read. */
export function selectOptionVariables(variables: Variables, images: readonly ImageName[]): string[] {
  return CONFLUENT_OPTION_VARIABLES.filter(
    (name) =>
      (images.includes("Confluent") || serverOnlyOption.test(variables.peek(name) ?? "")) &&
      variables.get(name) !== undefined,
  );
}

/** Returns the options that the image adds to SERVER_JVMFLAGS. */
export function buildImageFlags(variables: Variables, adminAddress: string): string[] {
  // zoo.cfg and SERVER_JVMFLAGS can override this address, but the variables of the JVM itself cannot.
  const addressOption = "-Dzookeeper.admin.serverAddress=";
  const hasAddress = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"].some(
    (name) => variables.peek(name)?.includes(addressOption) === true,
  );
  const flags = hasAddress ? [] : [addressOption + adminAddress];
  variables.loadFile("ZOO_SUPER_PASSWORD");
  const [password, file] = [variables.get("ZOO_SUPER_PASSWORD"), variables.get("ZOO_SUPER_PASSWORD_FILE")];
  if (password !== undefined) {
    const digest = createHash("sha1").update(`super:${password}`).digest("base64");
    flags.push(`-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`);
  } else if (file !== undefined)
    variables.warnings.push(
      `ZOO_SUPER_PASSWORD_FILE: ${file} is empty, so there is no user super; write a password`,
    );
  return flags;
}

/**
 * Returns the default whitelist option. Health checks that were written for ZooKeeper 3.4, as in
 * wurstmeister's image, use these commands without enabling them. The commands that reveal more than `srvr`
 * are enabled only if the AdminServer offers the same information to everybody.
 */
export function getWhitelistOption(
  values: ReadonlyMap<string, string>,
  flags: string,
  image: ImageName,
  isAdminServerLocal = false,
): string {
  const isRestricted =
    isAdminServerLocal ||
    /-Dzookeeper\.admin\.|-Djava\.security\.auth/.test(flags) ||
    isOff(values.get("admin.enableServer") ?? "") ||
    [...values.keys()].some(
      (key) => securityKey.test(key) || /^admin\.(?!enableServer|serverPort)/.test(key),
    );
  const restrictedCommands = image === "Bitnami" ? "srvr,ruok,mntr" : "srvr,ruok";
  return `-Dzookeeper.4lw.commands.whitelist=${isRestricted ? restrictedCommands : "srvr,ruok,mntr,stat,isro,conf"}`;
}

/** Returns the default option that lets the server load the data of ZooKeeper 3.4, if the data needs it. */
export function getSnapshotOptions(location: DataLocation, warnings: string[]): string[] {
  if (!hasOnlyCompleteLogs(location)) return [];
  warnings.push(
    `${location.dataDir} contains no snapshot, as is normal for ZooKeeper 3.4; replaying the logs from the ` +
      "first transaction",
  );
  return ["-Dzookeeper.snapshot.trust.empty=true"];
}

const LOG_LEVEL_VARIABLES = ["LOG_LEVEL", "ZOO_LOG_LEVEL", "ZOOKEEPER_LOG4J_ROOT_LOGLEVEL"];

/** Returns the first valid log level. A shared environment file can contain an invalid level. */
export function readLogLevel(variables: Variables): string | undefined {
  const levels = LOG_LEVEL_VARIABLES.flatMap((name) => {
    const text = variables.get(name);
    if (text === undefined) return [];
    const level = parseLogLevel(unquote(text));
    if (level === undefined) variables.warnings.push(`ignoring ${name}, because ${text} is not a log level`);
    return level ?? [];
  });
  return levels.at(0);
}
