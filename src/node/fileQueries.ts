import { accessSync, constants, readdirSync, readFileSync, statSync, type Stats } from "node:fs";
import { tryOr } from "../util/tryOr.ts";

/** Returns the names in a directory, or none if the directory cannot be listed. */
export function tryReadDir(dir: string): string[] {
  return tryOr(() => readdirSync(dir), []);
}

export function tryStat(path: string): Stats | undefined {
  return tryOr(() => statSync(path), undefined);
}

/** Reads a small file that may be absent, such as one in /proc. Returns "" if it is unreadable. */
export function readSystemFile(path: string): string {
  return tryOr(() => readFileSync(path, "utf8"), "");
}

export function isWritable(path: string): boolean {
  return tryOr(() => accessSync(path, constants.W_OK), false) !== false;
}
