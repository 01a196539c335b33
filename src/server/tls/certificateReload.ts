import { createHash } from "node:crypto";
import { watch, type FSWatcher } from "node:fs";
import { dirname } from "node:path";
import { clearInterval, clearTimeout, setInterval, setTimeout, wallMs } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ExpiryMonitor } from "./certificateExpiry.ts";
import { selectStores, type RoleStores } from "./keyStore.ts";
import { buildSecureContextOptions } from "./secureContext.ts";
import { RELOAD_SETTING_BY_PREFIX, type TlsRole, type TlsSettings } from "./settings.ts";
import type { ReadFile } from "./storeContent.ts";
import type { TlsLog, TlsServerOptions } from "./types.ts";

export interface CertReloadOptions {
  readonly settings: TlsSettings;
  /** The TLS role (server or client) whose stores are watched. Defaults to `server`. */
  readonly role?: TlsRole;
  readonly readFile: ReadFile;
  /** Called with each new context that was built successfully. Usually `TlsAcceptor.setContext`. */
  readonly apply: (options: TlsServerOptions) => void;
  /** If false, changes are reported but not applied. Defaults to true. */
  readonly isOn?: boolean;
  readonly log: TlsLog;
  /** How long to wait after a change before reading the files, because tools replace them one at a time. */
  readonly debounceMs?: number;
  /**
   * Polling interval. Polling is needed because some file systems do not emit change events, and a watched
   * directory may itself be replaced.
   */
  readonly pollMs?: number;
}

const DEFAULT_DEBOUNCE_MS = 500;
/**
 * Maximum number of times that a change restarts the debounce timer. Without a limit, a busy directory could
 * delay the reload forever.
 */
const maxDebounceRestarts = 20;
const DEFAULT_POLL_INTERVAL_MS = 60_000;

/**
 * Reloads the store and password files of a TLS port when they change (`client.certReload`,
 * `sslQuorumReloadCertFiles`). Watches the parent directories, to also detect a file that is replaced by a
 * rename or by swapping a symlink in the same directory, as Kubernetes does. Only content changes trigger a
 * reload. If the new files cannot be loaded, an error is logged and the current stores stay in use until the
 * files change again.
 */
export class CertReloader {
  readonly #options: Omit<CertReloadOptions, "apply">;
  readonly #reload: (readFile: ReadFile) => void;
  readonly #files: readonly string[];
  readonly #watchers: FSWatcher[] = [];
  readonly #pollTimer: NodeJS.Timeout | undefined;
  #debounceTimer: NodeJS.Timeout | undefined;
  #debounceRestartCount = 0;
  #fingerprint: string;

  /** @param reload Loads and applies the changed stores. Throws if they are unusable. */
  constructor(options: Omit<CertReloadOptions, "apply">, reload: (readFile: ReadFile) => void) {
    this.#reload = reload;
    this.#options = options;
    this.#files = getStoreFiles(selectStores(options.settings, options.role ?? "server"));
    this.#fingerprint = this.#readStoreFiles().fingerprint;
    for (const dir of new Set(this.#files.map((file) => dirname(file)))) this.#watchDirectory(dir);
    // Do not poll if reloading is disabled, because a read from a hung network volume would block the event
    // loop.
    if (options.isOn === false) return;
    this.#pollTimer = setInterval(() => this.check(), options.pollMs ?? DEFAULT_POLL_INTERVAL_MS);
    this.#pollTimer.unref();
  }

  /** Reads the files and applies them if they have changed. */
  check(): void {
    const { settings, log } = this.#options;
    const { fingerprint, readFile } = this.#readStoreFiles();
    if (fingerprint === this.#fingerprint) return;
    this.#fingerprint = fingerprint;
    if (this.#options.isOn === false) {
      log.warn(
        `the ${settings.prefix}keyStore or trustStore files have changed, but the server keeps using ` +
          `the stores loaded at startup until it is restarted; set ${RELOAD_SETTING_BY_PREFIX[settings.prefix]}=true ` +
          "to reload them automatically",
      );
      return;
    }
    try {
      this.#reload(readFile);
      log.info(`reloaded the ${settings.prefix}* key and trust stores because their files changed`);
    } catch (error) {
      log.error(
        `cannot load the changed TLS stores, so the previous stores remain in use: ${getErrorMessage(error)}`,
      );
    }
  }

  close(): void {
    clearInterval(this.#pollTimer);
    clearTimeout(this.#debounceTimer);
    for (const watcher of this.#watchers) watcher.close();
  }

  #watchDirectory(dir: string): void {
    const onFailure = (error: unknown): void => {
      if (this.#options.isOn === false) return;
      this.#options.log.warn(
        `cannot watch ${dir} for changes, falling back to polling: ${getErrorMessage(error)}`,
      );
    };
    try {
      const watcher = watch(dir, { persistent: false }, () => this.#onChange());
      watcher.on("error", onFailure);
      this.#watchers.push(watcher);
    } catch (error) {
      onFailure(error);
    }
  }

  #onChange(): void {
    if (this.#debounceRestartCount === maxDebounceRestarts) return;
    this.#debounceRestartCount++;
    clearTimeout(this.#debounceTimer);
    this.#debounceTimer = setTimeout(() => {
      this.#debounceRestartCount = 0;
      this.check();
    }, this.#options.debounceMs ?? DEFAULT_DEBOUNCE_MS);
    this.#debounceTimer.unref();
  }

  /**
   * Reads each store file once and caches the bytes, so that the fingerprint and the new context are based on
   * the same contents.
   */
  #readStoreFiles(): { fingerprint: string; readFile: ReadFile } {
    const contentByFile = new Map<string, Uint8Array>();
    const errorByFile = new Map<string, unknown>();
    const hash = createHash("sha256");
    for (const file of this.#files) {
      try {
        const bytes = this.#options.readFile(file);
        contentByFile.set(file, bytes);
        hash.update(`${bytes.length}:`).update(bytes);
      } catch (error) {
        errorByFile.set(file, error);
        hash.update(`!${getErrorMessage(error)}`);
      }
    }
    const readFile: ReadFile = (path) => {
      const bytes = contentByFile.get(path);
      if (bytes === undefined) throw errorByFile.get(path);
      return bytes;
    };
    return { fingerprint: hash.digest("hex"), readFile };
  }
}

function getStoreFiles({ keyStore, trustStore }: RoleStores): string[] {
  const files = [keyStore?.location, keyStore?.passwordPath, trustStore?.location, trustStore?.passwordPath];
  return [...new Set(files.filter((file): file is string => file !== undefined && file !== ""))];
}

/** Maintains the stores of a TLS port: reloads changed files, and warns before certificates expire. */
export class StoreMonitor {
  readonly #reloader: CertReloader;
  readonly #expiryMonitor: ExpiryMonitor;

  /**
   * @param serverOptions Contents of the stores at startup. The caller has already logged any warnings about
   * them.
   */
  constructor(serverOptions: TlsServerOptions, options: CertReloadOptions) {
    const { settings, log, apply } = options;
    this.#expiryMonitor = new ExpiryMonitor({ prefix: settings.prefix, stores: serverOptions, log });
    this.#reloader = new CertReloader(options, (readFile) => {
      const reloadedOptions = buildSecureContextOptions(settings, readFile, wallMs(), options.role);
      apply(reloadedOptions);
      this.#expiryMonitor.replaceStores(reloadedOptions);
    });
  }

  /** Expiration time of this port's certificate, in milliseconds since 1970. */
  get certificateExpiryMs(): number {
    return this.#expiryMonitor.earliestExpiryMs;
  }

  close(): void {
    this.#reloader.close();
    this.#expiryMonitor.close();
  }
}
