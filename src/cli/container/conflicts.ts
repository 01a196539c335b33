import { existsSync } from "node:fs";
import { join } from "node:path";
import { ZabraError } from "../../util/zabraError.ts";
import { listBitnamiVariables } from "./bitnami.ts";
import type { ConfigFile } from "./configFile.ts";
import { hasData, hasEpoch, hasLogs, isSameDir, type DataLocation } from "./dataLocation.ts";
import { isEnsembleIgnored, type MemberList } from "./members.ts";
import { isOnUserVolume, isWithin, type ContainerFiles } from "./mounts.ts";
import { joinMarker } from "./separateServers.ts";
import type { ImageName } from "./settingTables.ts";
import { splitAtWhitespace, unquote, type Variables } from "./variables.ts";
import { collectValues, type Translation } from "./zooCfg.ts";

/*
 * The entry point cannot see which image a service was written for. These checks handle services that mix
 * the files, volumes or variables of several images, of which the previous image read only its own.
 */

/** The file that shows that the data has been served with another image's variables since the first start. */
const mixedVariablesMarker = "mixedVariables";

/** Throws if /conf/zoo.cfg would abandon the data or the volume of an image that does not read that file. */
export function assertConfigFileApplies(
  files: ContainerFiles,
  { path }: ConfigFile,
  configured: DataLocation,
  others: readonly DataLocation[],
  images: readonly ImageName[],
): void {
  const isConfigured = (dir: string): boolean =>
    [configured.dataDir, configured.dataLogDir].some((other) => isSameDir(other, dir));
  const isSettled = hasData(configured.dataDir) || isOnUserVolume(files, configured.dataDir);
  for (const { image, dataDir, dataLogDir } of others) {
    const dirs = [dataDir, dataLogDir].filter((dir) => !isConfigured(dir));
    // Bitnami's candidate can borrow the official log directory, which alone is no sign of Bitnami's data.
    const usedDir = dirs.find((dir) => hasData(dir) && (dir === dataDir || image === "Confluent"));
    const isUnusedVolume =
      !isSettled && dirs.includes(dataDir) && images.includes(image) && isOnUserVolume(files, dataDir);
    if (usedDir === undefined && !isUnusedVolume) continue;
    throw new ZabraError(
      `${usedDir === undefined ? `${dataDir} is on your volume` : `${usedDir} contains ZooKeeper data`}, ` +
        `but ${path} sets dataDir=${configured.dataDir}`,
      `the ${image} image does not read ${path}. If the service was written for that image, remove the ` +
        `mount of that file. Otherwise, remove the volume that contains ${usedDir ?? dataDir}`,
    );
  }
}

/**
 * Throws if a service with Confluent's variables has members only in ZOO_SERVERS, which Confluent's image
 * ignores, unless the rest of the service shows that it was written for an image that reads the variable.
 */
export function assertListApplies(
  files: ContainerFiles,
  variables: Variables,
  list: MemberList,
  { image, dataDir }: DataLocation,
): void {
  // The current official image serves clients only if its own variables name a port.
  const namesPort =
    list.image !== "official" ||
    variables.peek("ZOO_PORT") !== undefined ||
    /;|clientPort=/.test([...list.lines, variables.peek("ZOO_CFG_EXTRA")].join());
  const isConfirmed = hasEpoch(dataDir) || existsSync(join(dataDir, joinMarker));
  const isOtherImage =
    ![files.variantImage, image].includes("Confluent") &&
    (namesPort || hasData(dataDir) || isOnUserVolume(files, dataDir));
  const reason = "ZOO_SERVERS lists an ensemble, but the ZOOKEEPER_* variables describe a standalone server";
  const hint =
    "if the service was written for Confluent's image, remove ZOO_SERVERS, which that image ignores. " +
    "Otherwise, remove the ZOOKEEPER_* variables";
  if (!isConfirmed && !isOtherImage) throw new ZabraError(reason, hint);
  variables.warnings.push(`${reason}, so this server waits for a quorum; ${hint}`);
}

/** Warns if the members come from a variable that the service's previous image probably ignored. */
export function warnAboutIgnoredList(
  variables: Variables,
  list: MemberList,
  possibleImages: readonly ImageName[],
): void {
  const other = possibleImages.find((image) => isEnsembleIgnored(image, variables, list));
  if (other !== undefined)
    variables.warnings.push(
      `${list.variable} makes this server a member of an ensemble, although the ${other} image ignores that ` +
        "variable. If this service ran as a standalone server on that image, remove the variable. Do not " +
        "move an ensemble to that image, because each member would continue as a separate server",
    );
}

/** Warns if the user provided a directory of the official image, but the server uses another. */
export function warnAboutUnusedOfficialDirs(
  files: ContainerFiles,
  official: DataLocation,
  { dataDir, dataLogDir }: DataLocation,
  warnings: string[],
): void {
  for (const [variable, defaultName, dir, usedDir] of [
    ["ZOO_DATA_DIR", "data", official.dataDir, dataDir],
    ["ZOO_DATA_LOG_DIR", "datalog", official.dataLogDir, dataLogDir],
  ]) {
    const isExplicit = dir !== join(files.root, defaultName);
    if (!isExplicit && !isOnUserVolume(files, dir)) continue;
    if ([dataDir, dataLogDir].some((used) => isSameDir(used, dir) || (!isExplicit && isWithin(used, dir))))
      continue;
    warnings.push(
      `ignoring ${isExplicit ? `${variable}=${dir}` : `the volume at ${dir}`}, because the server uses ` +
        `${usedDir}. Unless that directory is on a named volume or on the host, \`docker compose down\` ` +
        "detaches the data",
    );
  }
}

/** Returns true if Confluent's image would open only the TLS port with these variables. */
function isConfluentTlsOnly(variables: Variables): boolean {
  const isSet = (name: string): boolean => variables.peek(name) !== undefined;
  return isSet("ZOOKEEPER_SECURE_CLIENT_PORT") && !isSet("ZOOKEEPER_CLIENT_PORT");
}

/**
 * Returns the variable behind each setting that opens a plaintext port, or null for a default. `clientPort`
 * comes first, because the default member line repeats it.
 */
function listPlaintextSources(variables: Variables, translation: Translation): (string | null)[] {
  const entries = [...collectValues(translation)];
  const extraLines = splitAtWhitespace(variables.peek("ZOO_CFG_EXTRA"));
  return [
    ...entries.filter(([key]) => /^clientPort(:|$)/.test(key)),
    ...entries.filter(([key, value]) => key.startsWith("server.") && /;\S/.test(value)),
  ].map(([key]) => {
    const hasKey = (line: string): boolean => line.split("=")[0] === key;
    if (extraLines.some(hasKey)) return "ZOO_CFG_EXTRA";
    if (translation.literalLines.some(hasKey)) return "ZOO_SERVERS";
    return translation.draft.entryByKey.get(key)?.variable ?? null;
  });
}

/**
 * Throws if the generated settings open a plaintext port on a service that Confluent's image runs with TLS
 * only. Only warns if the service can have been written for another image.
 */
export function assertTlsOnly(
  files: ContainerFiles,
  variables: Variables,
  translation: Translation,
  { image, dataDir, dataLogDir }: DataLocation,
): void {
  if (!isConfluentTlsOnly(variables)) return;
  const source = listPlaintextSources(variables, translation).find((name) => !name?.startsWith("ZOOKEEPER_"));
  if (source === undefined) return;
  // A port without a source is Bitnami's default, which that image's directory or variables have selected.
  const variable = source ?? (image === "Bitnami" ? undefined : listBitnamiVariables(variables).at(0));
  const reason =
    `${variable ?? `Bitnami's default for ${dataDir}`} opens a plaintext port, but the ZOOKEEPER_* ` +
    "variables describe a TLS-only server";
  const leftover = source === "ZOO_CFG_EXTRA" ? `the port in ${source}` : (source ?? "Bitnami's variables");
  const logStep =
    dataLogDir === dataDir ? "" : `move the logs in ${dataLogDir} to a volume at /var/lib/zookeeper/log, `;
  const hint =
    "to allow plaintext, set ZOOKEEPER_CLIENT_PORT. To accept only TLS, " +
    (variable === undefined
      ? `stop the container, move the data in ${dataDir} to a volume at /var/lib/zookeeper/data, ` +
        `${logStep}and unmount the old directory`
      : `remove ${leftover}, which Confluent's image ignores`);
  const isOtherImage =
    ![files.variantImage, image].includes("Confluent") && (image !== "official" || hasData(dataDir));
  if (!isOtherImage) throw new ZabraError(reason, hint);
  variables.warnings.push(`${reason}; ${hint}`);
}

const portVariables = [
  { image: "official", name: "ZOO_PORT" },
  { image: "Bitnami", name: "ZOO_PORT_NUMBER" },
  { image: "Confluent", name: "ZOOKEEPER_CLIENT_PORT" },
] as const;

/**
 * Discards the port variables that the data directory's image ignores, so that existing data stays on its
 * port. A variant always discards those that its original ignores. Returns the marker files to create.
 */
export function discardForeignPorts(
  files: ContainerFiles,
  variables: Variables,
  images: readonly ImageName[],
  location: DataLocation,
): string[] {
  const { dataDir, dataLogDir } = location;
  const image = files.variantImage ?? location.image;
  const ports = portVariables.flatMap((entry) => {
    const value = variables.peek(entry.name);
    return value === undefined ? [] : [{ ...entry, port: unquote(value) }];
  });
  const ownPort = ports.find((entry) => entry.image === image)?.port;
  const marker = join(dataDir, mixedVariablesMarker);
  const isFirstStart = !hasData(dataDir) && !hasLogs(dataLogDir);
  const isTlsOnly = image === "Confluent" && isConfluentTlsOnly(variables);
  const isSettled =
    files.variantImage !== undefined ||
    isTlsOnly ||
    ownPort !== undefined ||
    (!isFirstStart && !existsSync(marker));
  const subject = files.variantImage === undefined ? dataDir : "this service";
  for (const { name, port, image: owner } of ports) {
    if (port === (ownPort ?? (isTlsOnly ? null : "2181"))) continue;
    if (isSettled) {
      variables.discard(name);
      variables.warnings.push(
        `ignoring ${name}, because ${subject} belongs to the ${image} image, which ignores that variable; ` +
          `to change the port, set ${isTlsOnly ? "ZOOKEEPER_CLIENT_PORT" : "ZOO_CFG_EXTRA=clientPort"}=${port}`,
      );
    } else if (isOnUserVolume(files, dataDir) || images.length > 1)
      variables.warnings.push(
        `${name} sets the client port to ${port}, although only the ${owner} image reads that variable; ` +
          "if your clients use port 2181, remove the variable",
      );
  }
  // In a variant, the marker keeps the original's port for a later change to the default image.
  const isMixed =
    files.variantImage === undefined
      ? [...images, ...ports.map((entry) => entry.image)].some((other) => other !== image)
      : ownPort !== undefined && image !== location.image;
  return isFirstStart && isMixed ? [marker] : [];
}
