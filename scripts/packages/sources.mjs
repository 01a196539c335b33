// Reads the files of the checkout that go into the packages.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../..", import.meta.url));
export const cacheDirectory = join(root, "node_modules", ".cache", "zabra");

/** @param {string} path Relative to the root of the checkout. */
export const readSource = (path) => readFileSync(join(root, path), "utf8");
