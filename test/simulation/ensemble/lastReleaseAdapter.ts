// Translates property names between the current simulator and the previous ("legacy") release's simulated
// process. Every object passed between the two versions is wrapped in a proxy that accepts the receiving
// version's names. Accessing a property that has no translation aborts the program.
import type { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import type { SimulatedConfigFiles } from "./configFiles.ts";
import { currentRelease, type Release } from "./release.ts";
import { originalConstantKeys } from "./renamedConstants.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";

/** The exports of the previous release's bundle. */
export interface LegacyModule {
  readonly thisCode: {
    newProcess(options: object, disk: unknown, host: unknown, random: unknown): unknown;
    parseConfig(text: string): unknown;
    dumpTree(tree: unknown): Record<string, string>;
    wrongCounts(tree: unknown): string[];
  };
  usualSettings(serverCount: number): object;
}

/** Renamed members, as [current name, legacy name] pairs. */
const renamedMembers = Object.entries({
  // Settings
  maxConcurrentSyncs: "concurrentSyncsMax",
  maxNotificationIntervalMs: "notificationIntervalMsMax",
  minNotificationIntervalMs: "notificationIntervalMsMin",
  minVoters: "votersMin",
  maxTxnBytes: "txnBytesMax",
  maxContainersPerMinute: "containersPerMinuteMax",
  maxOutboundBytes: "outboundBytesMax",
  maxEndedSessions: "endedSessionsMax",
  maxJuteLength: "juteLengthMax",
  dirs: "folders",
  canSyncFromLeader: "mayBeFilled",
  isEmptyStartExpected: "joinsEmpty",
  includeDigest: "withDigest",
  includeLastZxid: "withLastZxid",
  // ProcessDeps, and the objects passed to its methods
  boundsChecker: "boundsCheck",
  check: "see",
  processListener: "observer",
  onTransientState: "onRareState",
  isFromClient: "fromClient",
  getProcess: "process",
  reportViolation: "violated",
  onProcessExit: "ended",
  sendToClient: "toClient",
  onClientClose: "clientClosed",
  // Time, network and sockets
  schedule: "after",
  sendDatagram: "datagram",
  countInFlight: "underWay",
  isPartitioned: "isCut",
  createStream: "stream",
  shouldBreakSnapshots: "breaksSnapshots",
  isPaused: "isHeld",
  dropOutgoing: "vanish",
  onDrain: "whenDrained",
  onData: "bytes",
  onClose: "closed",
  // SimulatedProcess
  listeningPort: "listening",
  receiveNotification: "hear",
  handleInput: "input",
  handleFrame: "frame",
  setMemoryState: "setMemory",
  // The core, as used by clients, faults and oracles
  onDisconnect: "disconnected",
  onListenError: "portFailed",
  getConnectivity: "contact",
  resourceCounts: "held",
  getBuckets: "buckets",
  iterateByPath: "byPath",
  iterateByWatcher: "byWatcher",
  getWatchers: "watchersOf",
  getWatchCount: "countOf",
  isSuspect: "isInDoubt",
  corruption: "damage",
  repairTimesMs: "repairsMs",
  isAllowed: "allows",
});

/** Members that may be absent: optional properties, and `return` of the iterator protocol. */
const optionalMembers: ReadonlySet<string> = new Set(["return", "onSecurePort", "growthBytes"]);

/** Maps the legacy names of the resource limits that `BoundsChecker` enforces to their current names. */
const boundNames: ReadonlyMap<string, string> = new Map([
  ["bytes for a learner", "bytes queued for a learner"],
  ["bytes for a client", "bytes queued for a client"],
  ["bytes of its leader that wait", "bytes buffered from the leader"],
  ["requests of a client that wait", "pending requests of a client"],
  ["proposals under way", "outstanding proposals"],
  ["notifications under way", "in-flight notifications"],
]);

/** Constants in constants.ts that the previous release does not have. */
const addedConstants: ReadonlySet<string> = new Set(["requests/clients/sessionLeases.ts:maxHeldBytes"]);

/** The registry of the core's numeric constants. See constants.ts. */
declare const coreConstants: { key: string }[];

/** Imports the previous release and wraps it in the current `Release` interface. */
export async function adaptRelease(importRelease: () => Promise<LegacyModule>): Promise<Release> {
  const currentConstantCount = coreConstants.length;
  const legacyModule = await importRelease();
  const constantKeys = renameConstants(coreConstants.slice(currentConstantCount));
  const legacy = legacyModule.thisCode;
  const legacyDefaults = legacyModule.usualSettings(3);
  const parseConfig = (text: string): QuorumConfig => toCurrent(legacy.parseConfig(text)) as QuorumConfig;
  return {
    name: "the previous release",
    createProcess: ({ sid, clockRate, configs, settings }, disk, deps, random) => {
      for (const key of settings.constants.keys())
        if (!constantKeys.has(key) && !addedConstants.has(key)) abort(`constant ${key}`);
      const options = {
        sid,
        clockRate,
        configs: toLegacy(adaptConfigStore(configs, parseConfig)),
        settings: translateSettings(settings, legacyDefaults),
        mutant: null,
      };
      const legacyProcess = legacy.newProcess(options, toLegacy(disk), toLegacy(deps), toLegacy(random));
      return toCurrent(legacyProcess) as SimulatedProcess;
    },
    parseConfig,
    dumpTree: (tree) => legacy.dumpTree(toLegacy(tree)),
    findQuotaMismatches: (tree) => legacy.wrongCounts(toLegacy(tree)),
  };
}

/**
 * Renames the previous release's constants to their current keys, so that overrides apply to both releases.
 */
function renameConstants(constants: readonly { key: string }[]): ReadonlySet<string> {
  const currentKeys = new Map([...originalConstantKeys].map(([current, original]) => [original, current]));
  for (const constant of constants) constant.key = currentKeys.get(constant.key) ?? constant.key;
  return new Set(constants.map(({ key }) => key));
}

/** Wraps a server's stored configurations so that the two releases exchange them as text. */
function adaptConfigStore(
  store: SimulatedConfigFiles,
  parseLegacy: Release["parseConfig"],
): SimulatedConfigFiles {
  const toCurrentConfig = ({ text }: QuorumConfig): QuorumConfig => currentRelease.parseConfig(text);
  return {
    get committed() {
      return parseLegacy(store.committed.text);
    },
    get lastSeen() {
      return store.lastSeen === null ? null : parseLegacy(store.lastSeen.text);
    },
    saveProposed: (config) => store.saveProposed(toCurrentConfig(config)),
    saveCommitted: (config, supersedesProposed) =>
      store.saveCommitted(toCurrentConfig(config), supersedesProposed),
  };
}

/**
 * Builds legacy settings by copying the current value of every key in `legacyDefaults`. A proxy would not
 * detect a missing setting, because the legacy process spreads the settings into other objects.
 */
function translateSettings(settings: object, legacyDefaults: object): object {
  const entries = Object.entries(legacyDefaults).map(([name, defaultValue]: [string, unknown]) => {
    const value: unknown = Reflect.get(settings, resolveMember(settings, name, currentNames));
    const isGroup = isPlainObject(value) && isPlainObject(defaultValue);
    return [name, isGroup ? translateSettings(value, defaultValue) : value] as const;
  });
  return Object.fromEntries(entries);
}

function isPlainObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

// ---- proxies ----------------------------------------------------------------------------------------------

type NameMap = ReadonlyMap<string, string>;
type Translate = (value: unknown) => unknown;

const legacyNames: NameMap = new Map(renamedMembers);
const currentNames: NameMap = new Map(renamedMembers.map(([current, legacy]) => [legacy, current]));
/** Maps each object to its proxy and each proxy to its object, so that identity is preserved. */
const counterparts = new WeakMap<object, object>();

function toLegacy(value: unknown): unknown {
  return translate(value, currentNames, toLegacy, toCurrent);
}

function toCurrent(value: unknown): unknown {
  if (typeof value === "string") return boundNames.get(value) ?? value;
  return translate(value, legacyNames, toCurrent, toLegacy);
}

/**
 * Wraps `value` in a proxy for use by the other release. `names` maps the property names that the other
 * release uses to those of `value`.
 */
function translate(value: unknown, names: NameMap, forward: Translate, backward: Translate): unknown {
  if (value === null || (typeof value !== "object" && typeof value !== "function")) return value;
  const existing = counterparts.get(value);
  if (existing !== undefined) return existing;
  // Promises need no proxy: they resolve only to `FileSystem` objects, whose interface is the same in both
  // releases.
  if (ArrayBuffer.isView(value) || value instanceof Promise || value instanceof Error) return value;
  if (Array.isArray(value)) return value.map(forward);
  const resolve = (name: string | symbol): string | symbol =>
    typeof name === "symbol" ? name : resolveMember(value, name, names);
  const proxy =
    typeof value === "function"
      ? function (this: unknown, ...args: unknown[]): unknown {
          return forward(Reflect.apply(value, backward(this), args.map(backward)));
        }
      : new Proxy(value, {
          get: (_, name) => forward(Reflect.get(value, resolve(name))),
          set: (_, name, member) => Reflect.set(value, resolve(name), backward(member)),
          deleteProperty: (_, name) => Reflect.deleteProperty(value, resolve(name)),
          // Abort if an object with renamed members is enumerated, because a spread or copy would keep the
          // untranslated names.
          ownKeys: () => {
            for (const name of names.values()) if (Object.hasOwn(value, name)) abort(`a copy of ${name}`);
            return Reflect.ownKeys(value);
          },
        });
  counterparts.set(value, proxy).set(proxy, value);
  return proxy;
}

function resolveMember(target: object, name: string, names: NameMap): string {
  const translatedName = names.get(name);
  if (translatedName !== undefined && translatedName in target) return translatedName;
  return name in target || optionalMembers.has(name) ? name : abort(`${target.constructor.name}.${name}`);
}

function abort(subject: string): never {
  const error = new Error(`no translation for ${subject}: update lastReleaseAdapter.ts`);
  // Also throw asynchronously to make the error fatal. The simulated process would catch a synchronous error
  // and report a server exit, which the simulator might dismiss as a bug in the previous release.
  process.nextTick(() => {
    throw error;
  });
  throw error;
}
