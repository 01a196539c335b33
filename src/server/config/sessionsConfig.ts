import type { SessionOptions } from "../../core/requests/serverOptions.ts";
import type { Settings } from "./settingsStore.ts";
import type { NameOfType } from "./settingsTable.ts";

/** Tick time and session settings. */
export interface SessionsConfig extends SessionOptions {
  readonly closeSessionTxnEnabled: boolean;
  readonly secretSessionPasswords: boolean;
}

export function buildSessionsConfig(settings: Settings): SessionsConfig {
  const tickTimeMs = settings.getInt("tickTime");
  if (tickTimeMs <= 0) throw settings.createError("tickTime", "must be a positive number of milliseconds");
  const minSessionTimeoutMs = readSessionTimeout(settings, "minSessionTimeout", 2 * tickTimeMs);
  const maxSessionTimeoutMs = readSessionTimeout(settings, "maxSessionTimeout", 20 * tickTimeMs);
  if (minSessionTimeoutMs > maxSessionTimeoutMs) {
    const name = settings.find("minSessionTimeout") === undefined ? "maxSessionTimeout" : "minSessionTimeout";
    throw settings.createError(
      name,
      `minSessionTimeout (${minSessionTimeoutMs}) must not be greater than maxSessionTimeout ` +
        `(${maxSessionTimeoutMs})`,
    );
  }
  return {
    tickTimeMs,
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    localSessionsEnabled: settings.getBoolean("localSessionsEnabled"),
    localSessionsUpgradingEnabled: settings.getBoolean("localSessionsUpgradingEnabled"),
    closeSessionTxnEnabled: settings.getBoolean("closeSessionTxn.enabled"),
    secretSessionPasswords: settings.getBoolean("zabra.protectSessions"),
  };
}

/** Reads a session timeout. Returns `fallback` if the setting is absent or -1. */
function readSessionTimeout(settings: Settings, name: NameOfType<"int">, fallback: number): number {
  const value = settings.getInt(name, -1);
  if (value !== -1) return value;
  settings.recordEffective(name, String(fallback));
  return fallback;
}
