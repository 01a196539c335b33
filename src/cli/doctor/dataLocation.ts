import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import type { StorageDirs } from "../../core/storage/findDataFiles.ts";
import { compareStorageDirs } from "../../node/sameDirectory.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { getSoleVoterConfigVersion } from "../../server/config/storageConfig.ts";
import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { selectStores } from "../../server/tls/keyStore.ts";
import type { StoreSettings, TlsSettings } from "../../server/tls/settings.ts";
import { formatListenAddress, getClientAddress } from "../health/statusCommand.ts";

/**
 * The backup command to suggest when no zoo.cfg was given. It does not assume port 8080, which may belong to
 * another server on the same host.
 */
function formatGenericBackupCommand(credentials = "ip:"): string {
  return (
    `zabra backup backups --from http://127.0.0.1:<admin.serverPort> --auth ${credentials} ` +
    "(zabra doctor <zoo.cfg> prints the exact command)"
  );
}

/**
 * Returns the command that backs up a running server's in-memory data. The command must run on the server's
 * host, and it writes to the current directory.
 */
export function formatBackupCommand(config: ServerConfig, knownCredentials?: string): string {
  const { admin, auth } = config;
  // If clients must authenticate, the AdminServer rejects `--auth ip:`.
  const canAuthenticate =
    knownCredentials !== undefined ||
    auth.superDigest !== undefined ||
    !auth.enforceAuthEnabled ||
    admin?.openToAnyone === true;
  if (
    canAuthenticate &&
    admin !== null &&
    admin.snapshotEnabled &&
    admin.commandUrl !== "" &&
    admin.address.port !== 0
  ) {
    const tls = admin.tls?.allowsPlaintext === false ? admin.tls.settings : null;
    const path = admin.commandUrl === "/commands" ? "" : admin.commandUrl;
    // If no superuser is configured, suggest IP authentication, which works if every ACL admits this host.
    const credentials =
      knownCredentials ?? (auth.superDigest === undefined ? "ip:" : "digest:super:<password>");
    const address = `${tls === null ? "http" : "https"}://${formatListenAddress(admin.address)}${path}`;
    const args = ["zabra backup backups --from", quoteShellArg(address), "--auth", credentials];
    return [...args, ...(tls === null ? [] : getTlsArgs(tls))].join(" ");
  }
  const clientAddress = getClientAddress(config);
  if (clientAddress === null || clientAddress.port === 0)
    return "zabra export --server <address> --output znodes.jsonl";
  const isPlaintext = clientAddress === config.network.clientAddress;
  const args = [
    "zabra export --server",
    quoteShellArg(formatListenAddress(clientAddress)),
    "--output znodes.jsonl",
  ];
  return [...args, ...(isPlaintext ? [] : getTlsArgs(config.tls.settings))].join(" ");
}

/**
 * Returns the CLI options for trusting the server and presenting the server's own certificate as the client
 * certificate.
 */
function getTlsArgs(settings: TlsSettings): string[] {
  const { trustStore, keyStore } = selectStores(settings, "client");
  return [
    "--tls -Dzookeeper.ssl.hostnameVerification=false",
    ...getStoreArgs("trustStore", trustStore),
    ...getStoreArgs("keyStore", keyStore),
  ];
}

function getStoreArgs(name: string, store: StoreSettings | undefined): string[] {
  if (store === undefined) return [];
  const { location, password, passwordPath, type } = store;
  const settings = { location, passwordPath, type };
  const args = Object.entries(settings).flatMap(([key, value]) =>
    value === undefined || value === "" ? [] : [quoteShellArg(`-Dzookeeper.ssl.${name}.${key}=${value}`)],
  );
  const hasInlinePassword = password !== undefined && password !== "" && (passwordPath ?? "") === "";
  return hasInlinePassword ? [...args, `-Dzookeeper.ssl.${name}.password=<password>`] : args;
}

/** Returns the request for a running member's digest, for comparison with its peers. */
function getDigestQuery({ admin }: ServerConfig): DataLocation["digestQuery"] {
  if (admin === null || admin.address.port === 0)
    return { target: "http://127.0.0.1:8080/commands/hash (with admin.enableServer=true)", isTls: false };
  const isTls = admin.tls?.allowsPlaintext === false;
  return {
    target: `${isTls ? "https" : "http"}://${formatListenAddress(admin.address)}${admin.commandUrl}/hash`,
    isTls,
  };
}

/** Returns the ways to get the data and the digest of the server while it is running. */
export function getServerQueries(config: ServerConfig): Pick<DataLocation, "getSaveCommand" | "digestQuery"> {
  return {
    getSaveCommand: (credentials) => formatBackupCommand(config, credentials),
    digestQuery: getDigestQuery(config),
  };
}

/** The data directories of a server, and the settings that control how it loads them. */
export interface DataLocation {
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** The `version-2` subdirectories. */
  readonly dirs: StorageDirs;
  /** True if neither a zoo.cfg nor `--logs` says where the logs are. */
  readonly isLogDirAssumed?: boolean;
  /**
   * Whether the server is an ensemble member. A member needs its epoch files and can sync its data from a
   * leader.
   */
  readonly isMember: boolean;
  /** See `RecoveryOptions.soleVoterConfigVersion`. */
  readonly soleVoterConfigVersion?: bigint | null;
  /** Maximum record length in bytes, including the extra size allowed beyond jute.maxbuffer. */
  readonly maxJuteLength: number;
  /**
   * The value of jute.maxbuffer. `isKnown` is false if there is no configuration and the default is assumed.
   */
  readonly maxBuffer: { readonly bytes: number; readonly isKnown: boolean };
  readonly trustEmptySnapshot: boolean;
  readonly datadirAutocreate: boolean;
  readonly dbAutocreate: boolean;
  /** Number of bytes preallocated for a new log. */
  readonly preAllocBytes: number;
  /**
   * The arguments for the suggested `zabra doctor` command (`doctorArgs`) and server start command
   * (`serverArgs`).
   */
  readonly doctorArgs: string;
  readonly serverArgs: string;
  /** Returns the command that saves the running server's in-memory data, with a value for --auth if known. */
  readonly getSaveCommand: (credentials?: string) => string;
  /** The HTTP request for the running server's digest. `target` is the URL, as shown to the operator. */
  readonly digestQuery: { readonly target: string; readonly isTls: boolean };
}

/**
 * Returns the data directories and settings for a server configuration.
 *
 * @param args The command-line arguments that select the configuration: the zoo.cfg path and any -D options.
 */
export function getLocationFromConfig(config: ServerConfig, args: string): DataLocation {
  const { disk, ensemble, limits } = config;
  return {
    ...getDataDirs(disk.dataDir, disk.dataLogDir),
    isMember: ensemble !== null,
    soleVoterConfigVersion: getSoleVoterConfigVersion(ensemble),
    maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxBuffer: { bytes: limits.juteMaxBufferBytes, isKnown: true },
    trustEmptySnapshot: disk.snapshotTrustEmpty,
    datadirAutocreate: disk.datadirAutocreate,
    dbAutocreate: disk.dbAutocreate,
    preAllocBytes: disk.preAllocSizeBytes,
    doctorArgs: args,
    serverArgs: args,
    ...getServerQueries(config),
  };
}

/**
 * Describes a data directory whose configuration is unknown, assuming default settings. The server is
 * considered an ensemble member if the directory contains an epoch file.
 */
export function getLocationFromPath(path: string, logsPath: string | undefined): DataLocation {
  const dataDir = resolve(toDataDir(path));
  const logDir = logsPath === undefined ? dataDir : resolve(toDataDir(logsPath));
  const dataLogDir =
    compareStorageDirs(join(dataDir, "version-2"), join(logDir, "version-2")) === "shared" ? dataDir : logDir;
  const { limits, disk } = loadConfig({ overrides: { memory: true } }).config;
  const logsOption = logsPath === undefined ? "" : ` --logs ${quoteShellArg(logsPath)}`;
  return {
    ...getDataDirs(dataDir, dataLogDir),
    isLogDirAssumed: logsPath === undefined,
    isMember: ["acceptedEpoch", "currentEpoch"].some((name) => existsSync(join(dataDir, "version-2", name))),
    maxJuteLength: limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes,
    maxBuffer: { bytes: limits.juteMaxBufferBytes, isKnown: false },
    trustEmptySnapshot: false,
    datadirAutocreate: true,
    dbAutocreate: true,
    preAllocBytes: disk.preAllocSizeBytes,
    doctorArgs: `${quoteShellArg(path)}${logsOption}`,
    serverArgs: "<zoo.cfg>",
    getSaveCommand: formatGenericBackupCommand,
    digestQuery: { target: "http://127.0.0.1:<admin.serverPort>/commands/hash", isTls: false },
  };
}

function getDataDirs(
  dataDir: string,
  dataLogDir: string,
): Pick<DataLocation, "dataDir" | "dataLogDir" | "dirs"> {
  const dirs = { snapshots: join(dataDir, "version-2"), logs: join(dataLogDir, "version-2") };
  return { dataDir, dataLogDir, dirs };
}

/** Returns the data directory for a path, which may point to its `version-2` subdirectory. */
function toDataDir(path: string): string {
  return basename(path) === "version-2" ? join(path, "..") : path;
}
