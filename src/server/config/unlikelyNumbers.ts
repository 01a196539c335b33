import { describe, type Settings } from "./typedValues.ts";

/** A setting whose unit is commonly mistaken. */
interface Mistakable {
  readonly unit: string;
  /** Values in this range are implausible in the setting's actual unit. */
  readonly least: number;
  readonly most: number;
  /** The unit that was probably intended, and the factor that converts it to the setting's unit. */
  readonly meant: string;
  readonly factor: number;
}

const milliseconds = { unit: "milliseconds", least: 1, meant: "seconds", factor: 1000 };

const MISTAKABLE: Readonly<Record<string, Mistakable>> = {
  tickTime: { ...milliseconds, most: 9 },
  maxSessionTimeout: { ...milliseconds, most: 300 },
  // One month or longer.
  "autopurge.purgeInterval": {
    unit: "hours",
    least: 720,
    most: Infinity,
    meant: "seconds",
    factor: 1 / 3600,
  },
  "jute.maxbuffer": { unit: "bytes", least: 1, most: 99, meant: "megabytes", factor: 1024 ** 2 },
  // 4 GB or more for each new log file.
  preAllocSize: { unit: "kilobytes", least: 4 * 1024 ** 2, most: Infinity, meant: "bytes", factor: 1 / 1024 },
};

/**
 * Warns about values that are plausible only in a different unit, such as `tickTime=2`, which would limit
 * session timeouts to a few milliseconds. As in ZooKeeper, the values are still used as written.
 */
export function warnUnlikelyNumbers(settings: Settings): void {
  for (const [name, { unit, least, most, meant, factor }] of Object.entries(MISTAKABLE)) {
    const found = settings.find(name);
    const value = Number(found?.value);
    if (found === undefined || !(value >= least && value <= most)) continue;
    const remedy = `${name}=${Math.max(1, Math.round(value * factor))}`;
    settings.notices.warn(
      `${describe(name, found)} counts ${unit}`,
      `if ${meant} are meant, write ${remedy}`,
    );
  }
}
