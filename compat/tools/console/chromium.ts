import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";
import { chromium, type Browser } from "playwright-core";

const executableNames = ["chromium", "chromium-browser", "google-chrome"];

/** Disables Chromium's background network requests. The page only talks to the server under test. */
const launchArgs = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  "--no-first-run",
  "--disable-gpu",
];

/**
 * Returns the browser path from the `CHROMIUM` environment variable or the PATH, or undefined if no browser
 * is found.
 */
export function findChromium(): string | undefined {
  const { CHROMIUM, PATH = "" } = process.env;
  if (CHROMIUM !== undefined) return CHROMIUM;
  const candidates = PATH.split(delimiter).flatMap((dir) => executableNames.map((name) => join(dir, name)));
  return candidates.find((candidate) => {
    try {
      accessSync(candidate, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Launches a headless browser. Playwright cannot navigate to a page in the back/forward cache. */
export function launchChromium(
  executablePath: string,
  { hasBackForwardCache = false } = {},
): Promise<Browser> {
  // Chromium's sandbox does not work as root, and CI runs as root.
  const isRoot = process.getuid?.() === 0;
  const ignoreDefaultArgs = hasBackForwardCache ? ["--disable-back-forward-cache"] : [];
  return chromium.launch({ executablePath, chromiumSandbox: !isRoot, args: launchArgs, ignoreDefaultArgs });
}
