import { ZabraError } from "../../util/zabraError.ts";
import { FOUR_LETTER_COMMANDS } from "../admin/fourLetter/namesAndWhitelist.ts";
import type { ExplicitConfig } from "./defaultsAndOverrides.ts";
import { checkAuditSettings } from "./logConfig.ts";
import {
  checkValueFormat,
  describeSetting,
  formatSuggestion,
  Settings,
  type SourcedValue,
} from "./settingsStore.ts";
import {
  getSettingSpec,
  isSettingName,
  resolveAlias,
  SETTING_SPECS,
  type SettingName,
  type SettingSpec,
} from "./settingsTable.ts";

/** An explicitly configured setting and its source. */
interface ExplicitSetting {
  readonly name: SettingName;
  readonly spec: SettingSpec;
  readonly setting: SourcedValue;
}

/** Throws if a rejected setting is configured, and warns about settings that have no effect. */
export function checkSettingSupport(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (isDefaultValue(spec, setting.value)) continue;
    if (spec.support === "rejected") throw settings.createError(name, `not supported: ${spec.reason}`);
    // Even a supported setting has a `reason` if its value has no effect in Zabra.
    if (spec.reason !== undefined) {
      settings.notices.warn(`${describeSetting(name, setting)} has no effect: ${spec.reason}`);
    }
  }
  checkAuditSettings(settings);
}

/**
 * Validates settings that are configured but were not read while building the configuration. As in ZooKeeper,
 * an invalid `byName` setting aborts startup. An invalid system property only produces a warning.
 */
export function checkUnreadValues(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (settings.getEffectiveValues().has(name)) continue;
    const isReadByName = settings.byName.has(name);
    const expectedFormat = checkValueFormat(spec.type, setting.value, !isReadByName);
    if (expectedFormat !== null && isReadByName)
      throw settings.createError(name, `must be ${expectedFormat}${formatSuggestion(name, setting.value)}`);
    if (expectedFormat !== null && spec.support === "supported") {
      settings.notices.warn(
        `${describeSetting(name, setting)} is not ${expectedFormat}${formatSuggestion(name, setting.value)}`,
      );
    }
    settings.recordEffective(name, setting.value, setting.origin);
  }
}

export function getExplicitSettings(settings: Settings): ExplicitSetting[] {
  const explicitSettings: ExplicitSetting[] = [];
  for (const [name, setting] of settings.byName) {
    if (isSettingName(name)) explicitSettings.push({ name, spec: getSettingSpec(name), setting });
  }
  for (const [property, setting] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    if (!isSettingName(name)) continue;
    const spec = getSettingSpec(name);
    const isJvmProperty = property === name;
    if (spec.kind === "cfg" || (spec.kind === "jvm") !== isJvmProperty) continue;
    if (!settings.byName.has(name)) explicitSettings.push({ name, spec, setting });
  }
  return explicitSettings;
}

/** Returns true if the value only restates the default, such as `ssl.crl=false`. */
function isDefaultValue(spec: SettingSpec, value: string): boolean {
  if (value === "" || value === spec.zooKeeperDefault) return true;
  return spec.type === "boolean" && spec.zooKeeperDefault === "false" && value.toLowerCase() !== "true";
}

/**
 * Reports zoo.cfg values that were corrected or are invalid, unless another source overrides the setting. A
 * corrected value produces a warning, and an invalid value aborts startup.
 */
export function reportValueProblems(settings: Settings, { entries }: ExplicitConfig): void {
  for (const { key, origin, warning, problem } of entries) {
    if (warning === undefined && problem === undefined) continue;
    // `resolveDataDirs` reports these two settings, because the outcome depends on the directories' contents.
    if (key === "dataDir" || key === "dataLogDir") continue;
    const name = resolveAlias(key);
    if (!isSettingName(name) || settings.find(name)?.origin !== origin) continue;
    if (problem !== undefined) throw new ZabraError(`${origin}: ${problem[0]}`, problem[1]);
    if (warning !== undefined) settings.notices.warn(`${origin}: ${warning[0]}`, warning[1]);
  }
}

export const TRUTHY_PATTERN = /^(true|on|1|y|yes|enabled?)$/i;
const FALSY_PATTERN = /^(false|off|0|n|no|disabled?)$/i;

export function isBooleanLike(value: string): boolean {
  return value === "" || TRUTHY_PATTERN.test(value) || FALSY_PATTERN.test(value);
}

/**
 * Warns about values that do not work as expected, such as `skipACL=true`, and suggests the correct value.
 */
export function warnAboutIneffectiveValues(settings: Settings): void {
  const warn = (name: SettingName, reason: string, hint: string): void =>
    settings.notices.warn(`${describeSetting(name, settings.find(name))} ${reason}`, hint);
  for (const { name } of SETTING_SPECS.filter(({ type }) => type === "yes")) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "yes" && TRUTHY_PATTERN.test(value))
      warn(name, "has no effect", `set ${name}=yes to enable it`);
    else if (!isBooleanLike(value)) warn(name, "must be yes or no", 'using "no", as ZooKeeper does');
  }
  for (const { name } of SETTING_SPECS.filter(({ type }) => type === "notNo")) {
    const value = settings.find(name)?.value.trim() ?? "";
    if (value !== "no" && FALSY_PATTERN.test(value))
      warn(name, "has no effect", `set ${name}=no to disable it`);
    else if (!isBooleanLike(value)) warn(name, "must be yes or no", 'using "yes", as ZooKeeper does');
  }
  const whitelistKey = "4lw.commands.whitelist";
  const commands =
    settings
      .find(whitelistKey)
      ?.value.split(",")
      .map((command) => command.trim()) ?? [];
  const unknownCommands = commands.filter(
    (command) => command !== "" && command !== "*" && !isFourLetterCommand(command),
  );
  if (unknownCommands.length === 0 || commands.includes("*")) return;
  const suggestions = commands
    .flatMap((command) => command.toLowerCase().split(/[\s;|]+/))
    .filter((command) => command === "*" || isFourLetterCommand(command));
  const hint =
    suggestions.length === 0
      ? `valid commands are ${FOUR_LETTER_COMMANDS.join(",")}`
      : `set ${whitelistKey}=${suggestions.join(",")}`;
  warn(
    whitelistKey,
    `contains unknown commands: ${unknownCommands.map((command) => `"${command}"`).join(", ")}`,
    hint,
  );
}

function isFourLetterCommand(text: string): boolean {
  return FOUR_LETTER_COMMANDS.some((command) => command === text);
}

/** Describes a setting that is often specified in the wrong unit. */
interface UnitMistake {
  readonly name: SettingName;
  readonly unit: string;
  /** Values in this range are implausible in the setting's actual unit. */
  readonly min: number;
  readonly max: number;
  /** The unit that was probably intended, and the factor that converts it to the setting's unit. */
  readonly intendedUnit: string;
  readonly factor: number;
}

const secondsMistake = { unit: "milliseconds", min: 1, intendedUnit: "seconds", factor: 1000 };

const UNIT_MISTAKES: readonly UnitMistake[] = [
  { name: "tickTime", ...secondsMistake, max: 9 },
  { name: "maxSessionTimeout", ...secondsMistake, max: 300 },
  // 720 hours is one month.
  {
    name: "autopurge.purgeInterval",
    unit: "hours",
    min: 720,
    max: Infinity,
    intendedUnit: "seconds",
    factor: 1 / 3600,
  },
  { name: "jute.maxbuffer", unit: "bytes", min: 1, max: 99, intendedUnit: "megabytes", factor: 1024 ** 2 },
  // A value this large would preallocate at least 4 GB for each log file.
  {
    name: "preAllocSize",
    unit: "kilobytes",
    min: 4 * 1024 ** 2,
    max: Infinity,
    intendedUnit: "bytes",
    factor: 1 / 1024,
  },
];

/**
 * Warns about values that are plausible only in a different unit, such as `tickTime=2`, which would limit
 * session timeouts to a few milliseconds. As in ZooKeeper, the values are still used as written.
 */
export function warnAboutImplausibleValues(settings: Settings): void {
  for (const { name, unit, min, max, intendedUnit, factor } of UNIT_MISTAKES) {
    const setting = settings.find(name);
    const value = Number(setting?.value);
    if (setting === undefined || !(value >= min && value <= max)) continue;
    const suggestion = `${name}=${Math.max(1, Math.round(value * factor))}`;
    settings.notices.warn(
      `${describeSetting(name, setting)} is interpreted as ${unit}`,
      `if you meant ${intendedUnit}, set ${suggestion}`,
    );
  }
}
