/*
 * The file next to the snapshots that holds the secret for session passwords. It is separate from the
 * identity, because sessions outlive a change of identity. ZooKeeper ignores the file, and a backup omits it.
 */
import type { SessionSecret } from "../../../protocol/records/extensions.ts";
import { toHex } from "../auth/hashFunctions.ts";
import { readTextFile, replaceTextFile } from "./atomicFile.ts";
import { sessionSecretFileName } from "./fileNames.ts";
import { wrapDiskErrors, type FileSystem } from "./fileSystem.ts";

export function formatSessionSecret(secret: SessionSecret | null): string {
  if (secret === null) return "";
  return `version=${secret.version}\n${secret.key === null ? "" : `key=${toHex(secret.key)}\n`}`;
}

/** Returns null if the file is missing or invalid, which can cost sessions, but no data. */
export async function readSessionSecret(disk: FileSystem, directory: string): Promise<SessionSecret | null> {
  const text =
    (await readTextFile(wrapDiskErrors(disk, "DISK_FAULT"), directory, sessionSecretFileName)) ?? "";
  const version = /^version=(\d{1,9})$/m.exec(text)?.[1];
  if (version === undefined) return null;
  const keyDigits = /^key=([\da-f]{64})$/m.exec(text)?.[1].match(/../g) ?? null;
  const key = keyDigits === null ? null : Uint8Array.from(keyDigits, (digits) => Number.parseInt(digits, 16));
  return { version: Number(version), key };
}

export function writeSessionSecret(
  disk: FileSystem,
  directory: string,
  secret: SessionSecret,
): Promise<void> {
  const fileSystem = wrapDiskErrors(disk, "FAILED_DISK");
  return replaceTextFile(fileSystem, directory, sessionSecretFileName, formatSessionSecret(secret));
}
