import { basename, dirname, join } from "node:path";
import { tryStat } from "../../node/fileQueries.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import type { Environment } from "../../server/config/settingsStore.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { listBitnamiVariables, loadBitnamiFiles, warnAboutAssumedVersion } from "./bitnami.ts";
import { markRegenerable } from "./configDraft.ts";
import {
  canOverwrite,
  findConfigFile,
  findScripts,
  getConfiguredLocation,
  readOptionalFile,
  selectConfDir,
  type ConfigFile,
  type SuppliedFile,
} from "./configFile.ts";
import {
  assertConfigFileApplies,
  assertListApplies,
  assertTlsOnly,
  discardForeignPorts,
  warnAboutIgnoredList,
  warnAboutUnusedOfficialDirs,
} from "./conflicts.ts";
import { assertNoTemplate, checkConfluentLogs, warnAboutAnonymousVolumes } from "./confluentChecks.ts";
import { assertJaasFileExists, findJaasFiles, listCredentialFiles } from "./credentialFiles.ts";
import {
  findImageOfDataDir,
  findOtherLocations,
  hasData,
  hasLogs,
  hasSnapshots,
  hasWurstmeisterMount,
  logsInDataDirMarker,
  restrictToVolumes,
  selectLocation,
  storesLogsInDataDir,
  wasUsed,
  type DataLocation,
} from "./dataLocation.ts";
import {
  getMemberIds,
  hasConfluentMembers,
  isEnsembleIgnored,
  readMemberList,
  readRequestedId,
  type MemberList,
  type RequestedId,
} from "./members.ts";
import { isOnUserVolume, type ContainerFiles } from "./mounts.ts";
import { applyScaling } from "./scaling.ts";
import { assertCanJoin, checkLastMemberLog, formatMergeHint } from "./separateServers.ts";
import {
  buildImageFlags,
  getSnapshotOptions,
  getWhitelistOption,
  readLogLevel,
  selectOptionVariables,
} from "./serverOptions.ts";
import { defaultsByImage, officialSettings, type ImageName } from "./settingTables.ts";
import { reportUnknownVariables } from "./unknownVariables.ts";
import { Variables } from "./variables.ts";
import { omitEmptyVariantVolumes, selectDefaultLocation } from "./variants.ts";
import {
  collectValues,
  completeClientPort,
  formatCopiedFile,
  formatGeneratedFile,
  reportOverriddenVariables,
  translateVariables,
  warnAboutPlaintextPort,
  type Translation,
} from "./zooCfg.ts";

export interface PlannedFile {
  readonly path: string;
  readonly contents: Buffer;
  readonly isSecret?: boolean;
}

/** Everything that must happen before a container's command runs. */
export interface StartPlan {
  /** The directories that the server writes to. */
  readonly dirs: readonly string[];
  readonly files: readonly PlannedFile[];
  /** The user that runs the server if the container starts as root. */
  readonly user: { readonly uid: number; readonly gid: number };
  /** The files for which the server stays root if `user` cannot read them. */
  readonly credentialFiles: readonly string[];
  /** The variables to export. An undefined value unsets the variable. */
  readonly exports: Environment;
  readonly warnings: readonly string[];
  /** Messages that require no action in most containers. */
  readonly notes: readonly string[];
}

/** The facts about a container that the steps of the plan share. */
interface Container {
  readonly variables: Variables;
  /** The images other than the official one whose variables the container uses. */
  readonly images: readonly ImageName[];
  /** The image whose defaults apply. */
  readonly image: ImageName;
  /** The image that the variant replaces, or else the one whose data directory is in use. */
  readonly original: ImageName;
  readonly confDir: string;
  readonly configFile: ConfigFile | null;
  readonly list: MemberList | null;
  readonly location: DataLocation;
  /** The start scripts in the configuration directories of other images. */
  readonly scripts: readonly SuppliedFile[];
  /** The ID in a myid file that the user supplied outside the data directory. */
  readonly suppliedId: RequestedId | null;
  /** Whether the paths are wurstmeister's. That image runs ZooKeeper 3.4, which has no AdminServer. */
  readonly isWurstmeister: boolean;
  /** The value of ZABRA_MEMBER_ADDRESS, which only Zabra's own deployment files set. */
  readonly addressTemplate: string | undefined;
}

const bitnamiUser = { uid: 1001, gid: 0 };

/**
 * Decides how to start a container, without changing any file. Throws ZabraError if it must not start.
 *
 * @param isServerCommand False if another command runs first, which can still create files.
 */
export function planStart(env: Environment, mountedFiles: ContainerFiles, isServerCommand = true): StartPlan {
  assertNoTemplate(mountedFiles);
  const variables = new Variables(env);
  const containerFiles = omitEmptyVariantVolumes(mountedFiles, variables.warnings);
  const container = inspectContainer(variables, containerFiles);
  const { images, original, list, location, configFile, isWurstmeister } = container;
  const scripts = container.scripts.map(({ text }) => text);
  const isTranslated = configFile === null && container.addressTemplate === undefined;
  const markers = isTranslated ? discardForeignPorts(containerFiles, variables, images, location) : [];
  const translation = translateVariables(variables, images, list);
  const { id, files: idFiles } = planServerId(container, translation);
  if (isTranslated && list !== null) {
    if (images.includes("Confluent") && isEnsembleIgnored("Confluent", variables, list))
      assertListApplies(containerFiles, variables, list, location);
    else warnAboutIgnoredList(variables, list, original === "official" ? images : [original]);
  }
  if (configFile?.image !== "official")
    markers.push(...checkConfluentLogs(containerFiles, location, variables));
  if (location.hasOneVolume === true) markers.push(join(location.dataDir, logsInDataDirMarker));
  if (isServerCommand && acceptsMissingLogs(container, translation))
    markers.push(join(location.dataDir, "initialize"));
  const files = [...markers.map(planEmptyFile), ...idFiles, ...planConfigFiles(container, translation, id)];
  if (isTranslated) assertTlsOnly(containerFiles, variables, translation, location);
  if (isTranslated && list !== null && isEnsembleIgnored(location.image, variables, list))
    files.push(...checkLastMemberLog(location, list));
  const logDir = variables.get("ZOO_LOG_DIR") ?? join(containerFiles.root, "logs");
  const flags = buildImageFlags(variables, isWurstmeister ? "127.0.0.1" : "0.0.0.0");
  const jaasFile = files.find(({ isSecret }) => isSecret === true);
  if (jaasFile !== undefined) flags.push(formatJaasOption(jaasFile.path));
  const optionVariables = selectOptionVariables(variables, images);
  if (isServerCommand) assertJaasFileExists(variables, optionVariables, scripts);
  const logLevel = readLogLevel(variables);
  reportUnknownVariables(variables, images);
  // If the user supplied zoo.cfg, the server compares the official image's variables with its settings.
  const isLeftToServer = (name: string): boolean =>
    configFile !== null && (Object.hasOwn(officialSettings, name) || /^ZOO_(SERVERS|CFG_EXTRA)$/.test(name));
  const exports = {
    // zkServer.sh restores these flags if java.env overwrites SERVER_JVMFLAGS.
    ZABRA_IMAGE_FLAGS: flags.join(" "),
    SERVER_JVMFLAGS: `${flags.join(" ")} ${variables.peek("SERVER_JVMFLAGS") ?? ""}`,
    ZABRA_IMAGE_DEFAULTS: buildDefaultOptions(container, translation, optionVariables).join(" "),
    ZABRA_IMAGE_OPTION_VARIABLES: optionVariables.join(" "),
    ZABRA_IMAGE_HANDLED: variables.handledNames
      .filter((name) => !isLeftToServer(name) && !name.startsWith("ZOO_SUPER_"))
      .join(" "),
    LOG_LEVEL: logLevel,
    // These two can come from a file.
    JVMFLAGS: variables.peek("JVMFLAGS"),
    ZOO_HEAP_SIZE: variables.peek("ZOO_HEAP_SIZE"),
    // The server receives only the digest of the superuser's password.
    ZOO_SUPER_PASSWORD: undefined,
    ZOO_SUPER_PASSWORD_FILE: undefined,
  };
  const dirs = [...new Set([location.dataDir, location.dataLogDir, logDir])];
  // With `user: root`, only the official image changes to another user.
  const credentialFiles =
    images.length > 0 || isWurstmeister
      ? listCredentialFiles(variables, configFile?.valueByKey ?? collectValues(translation), scripts)
      : [];
  const user = selectUser(container, containerFiles);
  return {
    dirs,
    files,
    user,
    credentialFiles,
    exports,
    warnings: variables.warnings,
    notes: isServerCommand ? listNotes(container, containerFiles) : [],
  };
}

/**
 * wurstmeister's image has no variables, so a swap from it looks like a first start of the official image.
 */
function listNotes(
  { images, location, configFile, addressTemplate }: Container,
  files: ContainerFiles,
): string[] {
  const { dataDir, dataLogDir } = location;
  if (configFile?.image === "official" || addressTemplate !== undefined) return [];
  if (wasUsed(dataDir) || wasUsed(dataLogDir)) return [];
  // The server's warning about anonymous volumes has the same link.
  if (![dataDir, dataLogDir].every((dir) => isOnUserVolume(files, dir))) return [];
  const canBeWurstmeister =
    files.variantImage === undefined ? images.length === 0 : files.variantImage === "wurstmeister";
  if (!canBeWurstmeister || dataDir !== join(files.root, "data")) return [];
  return [
    "starting with an empty tree; if you expected data, see docs/reference/containers.md#anonymous-volumes",
  ];
}

/** Returns whether a standalone server must get the override for missing logs. */
function acceptsMissingLogs(container: Container, translation: Translation): boolean {
  const { dataDir, dataLogDir } = container.location;
  if (container.variables.getFlag("ZABRA_ACCEPT_MISSING_LOGS") !== true) return false;
  const isMissing = hasSnapshots(dataDir) && !hasLogs(dataLogDir);
  const keys = listKeys(container, translation);
  const isStandalone = getMemberIds(keys).length <= 1 && !keys.includes("dynamicConfigFile");
  return isMissing && isStandalone && container.addressTemplate === undefined;
}

function listKeys({ configFile }: Container, translation: Translation): string[] {
  return [...(configFile?.valueByKey ?? collectValues(translation)).keys()];
}

function planEmptyFile(path: string): PlannedFile {
  return { path, contents: Buffer.alloc(0) };
}

function detectImages(variables: Variables): ImageName[] {
  loadBitnamiFiles(variables);
  // Confluent's image does not start without one of its two ports.
  const isConfluent =
    hasConfluentMembers(variables) ||
    variables.names.some((name) => /^ZOOKEEPER_((SECURE_)?CLIENT_PORT|SERVER_ID)$/.test(name));
  return [
    ...(listBitnamiVariables(variables).length > 0 ? (["Bitnami"] as const) : []),
    ...(isConfluent ? (["Confluent"] as const) : []),
  ];
}

function inspectContainer(variables: Variables, files: ContainerFiles): Container {
  const addressTemplate = variables.get("ZABRA_MEMBER_ADDRESS");
  const images = addressTemplate === undefined ? detectImages(variables) : [];
  const confDir = selectConfDir(files, variables.get("ZOO_CONF_DIR"));
  const configFile = findConfigFile(files, confDir, variables.warnings);
  const list = readMemberList(variables, images.includes("Confluent"));
  const configured = configFile === null ? null : getConfiguredLocation(configFile);
  const location = locateData({ variables, images, configFile, list, addressTemplate }, files, configured);
  const image = list?.image ?? (location.image === "official" ? images.at(0) : location.image) ?? "official";
  const isNative = addressTemplate !== undefined;
  const scripts = isNative ? [] : findScripts(files, confDir, variables.warnings);
  const suppliedId =
    isNative || configFile?.image === "official" ? null : findSuppliedId(files, configured, location);
  // With /conf/zoo.cfg, a dataDir such as /tmp/zookeeper is also common in the official image.
  const isWurstmeister =
    files.variantImage === "wurstmeister" ||
    hasWurstmeisterMount(files) ||
    configFile?.image === "wurstmeister" ||
    (configFile?.image !== "official" && location.image === "wurstmeister");
  return {
    variables,
    images,
    image,
    original: files.variantImage ?? location.image,
    confDir,
    configFile,
    list,
    location,
    scripts,
    suppliedId,
    isWurstmeister,
    addressTemplate,
  };
}

/** @param configured The location in the zoo.cfg that the user supplied. */
function locateData(
  {
    variables,
    images,
    configFile,
    list,
    addressTemplate,
  }: Pick<Container, "variables" | "images" | "configFile" | "list" | "addressTemplate">,
  files: ContainerFiles,
  configured: DataLocation | null,
): DataLocation {
  const { root, variantImage } = files;
  const { warnings } = variables;
  const official: DataLocation = {
    image: "official",
    dataDir: variables.get("ZOO_DATA_DIR") ?? join(root, "data"),
    dataLogDir: variables.get("ZOO_DATA_LOG_DIR") ?? join(root, "datalog"),
  };
  const others = addressTemplate === undefined ? findOtherLocations(files, images, official) : [];
  if (configFile?.image === "official") {
    if (configured === null) return official;
    assertConfigFileApplies(files, configFile, configured, others, images);
    const image = findImageOfDataDir(files, configured.dataDir);
    return image === null ? official : { ...configured, image };
  }
  // An explicit ZOO_DATA_DIR takes precedence over empty volumes.
  const isExplicit = official.dataDir !== join(root, "data") && images.length === 0;
  // After a rollback, the members of an ensemble that the original ignores would diverge on the same data.
  const canShareData =
    variantImage !== undefined &&
    addressTemplate === undefined &&
    (configFile !== null || !isEnsembleIgnored(variantImage, variables, list));
  const last = canShareData && others.length === 0 ? selectDefaultLocation(files, official) : official;
  const candidates = isExplicit ? [official, ...others] : [...others, last];
  const usable = configured === null ? null : restrictToVolumes(files, configured);
  const selected = selectLocation(usable === null ? candidates : [usable, ...candidates], warnings);
  const hasOneVolume =
    selected === official && addressTemplate === undefined && storesLogsInDataDir(files, official);
  const location = hasOneVolume ? { ...official, dataLogDir: official.dataDir, hasOneVolume } : selected;
  if (configured !== null && usable === null && configured.dataDir !== location.dataDir)
    warnings.push(
      `storing the data in ${location.dataDir}, because ${configured.dataDir} is not on a volume that you mounted`,
    );
  warnAboutUnusedOfficialDirs(files, official, location, warnings);
  const isEmpty = !hasData(location.dataDir) && !hasLogs(location.dataLogDir);
  if (isEmpty && (variantImage ?? location.image) !== "wurstmeister")
    warnAboutAnonymousVolumes(files, warnings);
  return location;
}

function findSuppliedId(
  files: ContainerFiles,
  configured: DataLocation | null,
  location: DataLocation,
): RequestedId | null {
  const mountedDirs = files.mountPoints
    .filter((path) => basename(path) === "myid" && findImageOfDataDir(files, dirname(path)) !== null)
    .map((path) => dirname(path));
  for (const dir of configured === null ? mountedDirs : [configured.dataDir, ...mountedDirs]) {
    const path = join(dir, "myid");
    const id = dir === location.dataDir ? undefined : readOptionalFile(path)?.trim();
    if (id) return { variable: path, id };
  }
  return null;
}

/** Returns the server ID, and the myid file if it must be written. */
function planServerId(
  container: Container,
  translation: Translation,
): { readonly id: string; readonly files: readonly PlannedFile[] } {
  const { variables, list, location, configFile, suppliedId, addressTemplate } = container;
  const path = join(location.dataDir, "myid");
  const storedId = readOptionalFile(path)?.trim();
  const requested = suppliedId ?? readRequestedId(variables, list);
  const isEnsemble = getMemberIds(listKeys(container, translation)).length > 1;
  const write = (id: string): ReturnType<typeof planServerId> => ({
    id,
    files: [{ path, contents: Buffer.from(`${id}\n`) }],
  });
  if (requested === null && storedId === undefined && isEnsemble && list?.image === "Confluent")
    throw new ZabraError(
      "ZOOKEEPER_SERVERS requires ZOOKEEPER_SERVER_ID",
      "set it to this server's position in the list, starting at 1",
    );
  if (isEnsemble) assertCanJoin(location, list, configFile);
  // As in the official image, ZOO_MY_ID never replaces the file. The server warns if they differ.
  if (requested === null || requested.variable === "ZOO_MY_ID" || addressTemplate !== undefined)
    return storedId === undefined ? write(variables.peek("ZOO_MY_ID") ?? "1") : { id: storedId, files: [] };
  variables.get(requested.variable);
  if (storedId === requested.id) return { id: storedId, files: [] };
  if (storedId === undefined || !hasData(location.dataDir)) return write(requested.id);
  // An earlier release ran such containers as separate servers with ID 1. Merging them would discard data.
  if (isEnsemble && configFile?.image !== "official")
    throw new ZabraError(
      `${requested.variable} is ${requested.id}, but ${location.dataDir} contains the data of server ${storedId}`,
      formatMergeHint(location.dataDir),
    );
  variables.warnings.push(`ignoring ${requested.variable}, because ${path} contains ${storedId}`);
  return { id: storedId, files: [] };
}

function planConfigFiles(container: Container, translation: Translation, id: string): PlannedFile[] {
  const { variables, images, image, confDir, configFile, list, location, addressTemplate } = container;
  const { original, scripts, isWurstmeister } = container;
  const path = join(confDir, "zoo.cfg");
  if (configFile !== null) {
    reportOverriddenVariables(translation, configFile, variables.warnings);
    if (configFile.image === "official") return planOptionFiles(container, translation.jaasText);
    // Bitnami's image generates no JAAS file for a mounted zoo.cfg, so the user's own file takes precedence.
    const hasOwnJaasFile = findJaasFiles(variables, ...scripts.map(({ text }) => text)).length > 0;
    return [
      { path, contents: Buffer.from(markRegenerable(formatCopiedFile(configFile, location)), "latin1") },
      ...planOptionFiles(container, hasOwnJaasFile ? "" : translation.jaasText),
    ];
  }
  const { draft } = translation;
  const markers =
    addressTemplate === undefined
      ? []
      : applyScaling({ addressTemplate, list, id, dataDir: location.dataDir }, draft);
  draft.addDefaults({
    dataDir: location.dataDir,
    dataLogDir: location.dataLogDir,
    ...defaultsByImage[image],
    // The member list can be a leftover in another image's format.
    ...(original === "official" ? {} : defaultsByImage[original]),
  });
  const hasList = list !== null && (list.image === "official" || list.lines.length > 1);
  completeClientPort(translation, { image, id, hasList }, variables);
  if (images.includes("Bitnami")) {
    warnAboutAssumedVersion(variables);
    warnAboutPlaintextPort(translation, id, variables);
  }
  const text = formatGeneratedFile(translation);
  // The official image writes its file only once.
  const contents =
    image === "official" && images.length === 0 && !isWurstmeister
      ? Buffer.from(text)
      : Buffer.from(markRegenerable(Buffer.from(text).toString("latin1")), "latin1");
  return [
    ...markers.map(planEmptyFile),
    { path, contents },
    ...planOptionFiles(container, translation.jaasText),
  ];
}

function formatJaasOption(path: string): string {
  return `-Djava.security.auth.login.config=${path}`;
}

/** Plans the JAAS file, and the scripts that zkServer.sh and zkCli.sh read, also under `docker exec`. */
function planOptionFiles({ confDir, scripts }: Container, jaasText: string): PlannedFile[] {
  const path = join(confDir, "zoo_jaas.conf");
  const listCommands = (name: string): string[] =>
    scripts
      .filter((script) => basename(script.path) === name)
      .map((script) => `. ${quoteShellArg(script.path)}`);
  const jaasCommands = jaasText === "" ? [] : [`JVMFLAGS="${formatJaasOption(path)} \${JVMFLAGS:-}"`];
  return [
    ...(jaasText === "" ? [] : [{ path, contents: Buffer.from(jaasText), isSecret: true }]),
    ...planScript(join(confDir, "zookeeper-env.sh"), [...listCommands("zookeeper-env.sh"), ...jaasCommands]),
    ...planScript(join(confDir, "java.env"), listCommands("java.env")),
  ];
}

function planScript(path: string, commands: readonly string[]): PlannedFile[] {
  if (commands.length === 0 || !canOverwrite(path)) return [];
  return [{ path, contents: Buffer.from(markRegenerable(`${commands.join("\n")}\n`)) }];
}

/** Returns the options that apply unless the user sets the same property anywhere else. */
function buildDefaultOptions(
  { variables, image, location, configFile, scripts, addressTemplate }: Container,
  translation: Translation,
  optionVariables: readonly string[],
): string[] {
  if (addressTemplate !== undefined) return [];
  const userFlags = ["SERVER_JVMFLAGS", "JVMFLAGS", ...optionVariables]
    .map((name) => variables.peek(name) ?? "")
    .concat(scripts.map(({ text }) => text))
    .join(" ")
    // A start script can run the entry point a second time.
    .replace(variables.peek("ZABRA_IMAGE_FLAGS") ?? "", "");
  return [
    getWhitelistOption(configFile?.valueByKey ?? collectValues(translation), userFlags, image),
    ...getSnapshotOptions(location, variables.warnings),
  ];
}

/** Keeps Bitnami's user ID, so that its mounted secrets stay readable and a rollback can write the data. */
function selectUser(
  { images, location, configFile }: Container,
  { root }: ContainerFiles,
): StartPlan["user"] {
  // A derived image can give the user zookeeper other IDs.
  const [, uid = 1000, gid = 1000] =
    /^zookeeper:[^:]*:(\d+):(\d+)/m.exec(readOptionalFile(join(root, "etc/passwd")) ?? "") ?? [];
  const zookeeperUser = { uid: Number(uid), gid: Number(gid) };
  // The entry point does not change the owner of a dataDir that only /conf/zoo.cfg names.
  const configured = configFile?.image === "official" ? getConfiguredLocation(configFile) : null;
  const { dataDir } = configured ?? location;
  const dataOwner = tryStat(join(dataDir, "version-2"))?.uid;
  const canUseBitnamiUser =
    configured === null
      ? dataOwner !== zookeeperUser.uid
      : (dataOwner ?? tryStat(dataDir)?.uid) === bitnamiUser.uid;
  const isBitnami =
    location.image === "Bitnami" ||
    (location.image === "official" && images.join() === "Bitnami" && canUseBitnamiUser);
  return isBitnami ? bitnamiUser : zookeeperUser;
}
