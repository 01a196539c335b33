import type { Settings } from "./typedValues.ts";

/** Tick time and session settings. */
export interface SessionsConfig {
  readonly tickTimeMs: number;
  readonly minSessionTimeoutMs: number;
  readonly maxSessionTimeoutMs: number;
  readonly localSessionsEnabled: boolean;
  readonly localSessionsUpgradingEnabled: boolean;
  readonly closeSessionTxnEnabled: boolean;
}

export function buildSessions(settings: Settings): SessionsConfig {
  const tickTimeMs = settings.int("tickTime");
  if (tickTimeMs <= 0) throw settings.refusal("tickTime", "must be a positive number of milliseconds");
  const minSessionTimeoutMs = ticks(settings, "minSessionTimeout", 2 * tickTimeMs);
  const maxSessionTimeoutMs = ticks(settings, "maxSessionTimeout", 20 * tickTimeMs);
  if (minSessionTimeoutMs > maxSessionTimeoutMs) {
    const name = settings.find("minSessionTimeout") === undefined ? "maxSessionTimeout" : "minSessionTimeout";
    throw settings.refusal(
      name,
      `minSessionTimeout (${minSessionTimeoutMs}) must not be larger than maxSessionTimeout (${maxSessionTimeoutMs})`,
    );
  }
  return {
    tickTimeMs,
    minSessionTimeoutMs,
    maxSessionTimeoutMs,
    localSessionsEnabled: settings.boolean("localSessionsEnabled"),
    localSessionsUpgradingEnabled: settings.boolean("localSessionsUpgradingEnabled"),
    closeSessionTxnEnabled: settings.boolean("closeSessionTxn.enabled"),
  };
}

/** Reads a session timeout. -1 selects the default, even when set explicitly. */
function ticks(settings: Settings, name: string, fallback: number): number {
  const value = settings.int(name, -1);
  if (value !== -1) return value;
  settings.note(name, String(fallback));
  return fallback;
}
