import {
  checkValueFormat,
  describeSetting,
  formatSuggestion,
  type Settings,
  type SourcedValue,
} from "./settingsStore.ts";
import { findSettingSpec, type SettingSpec } from "./settingsTable.ts";

/** An explicitly configured setting and its source. */
interface ExplicitSetting {
  readonly name: string;
  readonly spec: SettingSpec;
  readonly setting: SourcedValue;
}

/**
 * Rejects unsupported settings (class R in the settings table) and warns about settings that have no effect.
 */
export function checkSettingSupport(settings: Settings): void {
  for (const { name, spec, setting } of getExplicitSettings(settings)) {
    if (isDefaultValue(spec, setting.value)) continue;
    if (spec.settingClass === "R") throw settings.createError(name, `not supported: ${spec.reason}`);
    // Even an honored (class H) setting has a `reason` if its value has no effect in Zabra.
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
    const expectedFormat = checkValueFormat(spec.valueKind, setting.value, !isReadByName);
    if (expectedFormat !== null && isReadByName)
      throw settings.createError(name, `must be ${expectedFormat}${formatSuggestion(name, setting.value)}`);
    if (expectedFormat !== null && spec.settingClass === "H") {
      settings.notices.warn(
        `${describeSetting(name, setting)} is not ${expectedFormat}${formatSuggestion(name, setting.value)}`,
      );
    }
    settings.recordEffective(name, setting.value, setting.origin);
  }
}

function getExplicitSettings(settings: Settings): ExplicitSetting[] {
  const explicitSettings: ExplicitSetting[] = [];
  for (const [name, setting] of settings.byName) {
    const spec = findSettingSpec(name);
    if (spec !== undefined) explicitSettings.push({ name, spec, setting });
  }
  for (const [property, setting] of settings.properties) {
    const name = property.replace(/^zookeeper\./, "");
    const spec = findSettingSpec(name);
    const isJvmProperty = property === name;
    if (spec === undefined || spec.kind === "cfg" || (spec.kind === "jvm") !== isJvmProperty) continue;
    if (!settings.byName.has(name)) explicitSettings.push({ name, spec, setting });
  }
  return explicitSettings;
}

/** Returns true if the value only restates the default, such as `ssl.crl=false`. */
function isDefaultValue(spec: SettingSpec, value: string): boolean {
  if (value === "" || value === spec.defaultText) return true;
  return spec.valueKind === "boolean" && spec.defaultText === "false" && value.toLowerCase() !== "true";
}

const SUPPORTED_AUDIT_CLASSES = ["Slf4jAuditLogger", "org.apache.zookeeper.audit.Slf4jAuditLogger"];

function checkAuditSettings(settings: Settings): void {
  const isEnabled = settings.find("audit.enable")?.value.toLowerCase() === "true";
  const fileSetting = settings.find("audit.file");
  if (!isEnabled && fileSetting !== undefined && fileSetting.value !== "")
    settings.notices.warn(
      `${describeSetting("audit.file", fileSetting)} has no effect without audit.enable=true`,
    );
  if (!isEnabled) return;
  const className = settings.find("audit.impl.class")?.value;
  if (className !== undefined && !SUPPORTED_AUDIT_CLASSES.includes(className)) {
    throw settings.createError("audit.impl.class", "Zabra cannot load Java classes", "remove the setting");
  }
}
