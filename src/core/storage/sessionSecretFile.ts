/*
 * The file next to the snapshots that holds the secret for session passwords. It is separate from the
 * identity, because sessions outlive a change of identity. ZooKeeper ignores the file, and a backup omits it.
 */
import type { SessionSecret } from "../../../protocol/records/extensions.ts";
import { toHex } from "../auth/hashFunctions.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { sessionSecretFileName } from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";

export interface StoredSecret extends SessionSecret {
  /** The last version in which secret passwords have stayed off for the whole grace period. */
  readonly graceEndVersion?: number;
}

export function formatSessionSecret(secret: StoredSecret | null): string {
  if (secret === null) return "";
  const { version, key, graceEndVersion } = secret;
  const keyLine = key === null ? "" : `key=${toHex(key)}\n`;
  return `version=${version}\n${keyLine}${graceEndVersion === version ? "graceEnded=true\n" : ""}`;
}

/** Returns null if the file is missing or invalid, which can cost sessions, but no data. */
export async function readSessionSecret(disk: FileSystem, directory: string): Promise<StoredSecret | null> {
  const text =
    (await readTextFile(wrapDiskErrors(disk, "DISK_FAULT"), directory, sessionSecretFileName)) ?? "";
  const version = /^version=(\d{1,9})$/m.exec(text)?.[1];
  if (version === undefined) return null;
  const keyDigits = /^key=([\da-f]{64})$/m.exec(text)?.[1].match(/../g) ?? null;
  const key = keyDigits === null ? null : Uint8Array.from(keyDigits, (digits) => Number.parseInt(digits, 16));
  const secret = { version: Number(version), key };
  return /^graceEnded=true$/m.test(text) ? { ...secret, graceEndVersion: secret.version } : secret;
}

export function writeSessionSecret(disk: FileSystem, directory: string, secret: StoredSecret): Promise<void> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  return replaceTextFile(fileSystem, directory, sessionSecretFileName, formatSessionSecret(secret));
}
