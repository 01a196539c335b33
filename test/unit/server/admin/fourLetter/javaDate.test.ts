import process from "node:process";
import { expect } from "chai";
import { formatJavaDate } from "../../../../../src/server/admin/fourLetter/javaDate.ts";

function formatDateInZone(zone: string, timeMs: number): string {
  const originalZone = process.env["TZ"];
  process.env["TZ"] = zone;
  try {
    return formatJavaDate(timeMs);
  } finally {
    if (originalZone === undefined) delete process.env["TZ"];
    else process.env["TZ"] = originalZone;
  }
}

describe("formatJavaDate", () => {
  const winterTimeMs = Date.UTC(2026, 10, 22, 23, 2, 5);
  const summerTimeMs = Date.UTC(2026, 6, 1, 12, 0, 0);
  // The expected text is the output of `new Date(ms).toString()` in Java 17 with the same TZ.
  const cases: [zone: string, timeMs: number, text: string][] = [
    ["UTC", winterTimeMs, "Sun Nov 22 23:02:05 UTC 2026"],
    ["Europe/Berlin", winterTimeMs, "Mon Nov 23 00:02:05 CET 2026"],
    ["Europe/Berlin", summerTimeMs, "Wed Jul 01 14:00:00 CEST 2026"],
    ["America/Los_Angeles", summerTimeMs, "Wed Jul 01 05:00:00 PDT 2026"],
    ["Asia/Tokyo", summerTimeMs, "Wed Jul 01 21:00:00 JST 2026"],
    ["Asia/Kolkata", summerTimeMs, "Wed Jul 01 17:30:00 IST 2026"],
  ];
  for (const [zone, timeMs, text] of cases) {
    it(`formats a date in ${zone} as ${text}`, () => {
      expect(formatDateInZone(zone, timeMs)).to.equal(text);
    });
  }
});
