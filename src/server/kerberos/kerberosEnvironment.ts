import { accessSync, constants } from "node:fs";
import { tmpdir } from "node:os";
import type { DiskConfig } from "../config/diskConfig.ts";

/** The server's data directory, if it has one. */
export type DataPlace = Pick<DiskConfig, "memoryOnly" | "dataDir">;

/** Default directory of the Kerberos library's replay cache, which prevents tokens from being reused. */
const usualFolder = "/var/tmp";

/**
 * Returns the environment variables that tell the Kerberos library where its files are. Falls back to the
 * data directory if the default replay cache directory is not writable, as in many containers.
 */
export function kerberosEnvironment(
  krb5Config: string | null,
  { memoryOnly, dataDir }: DataPlace,
): Readonly<Record<string, string>> {
  const { KRB5RCACHEDIR, KRB5RCACHENAME } = process.env;
  const isChosen = KRB5RCACHEDIR !== undefined || KRB5RCACHENAME !== undefined;
  return {
    ...(krb5Config === null ? {} : { KRB5_CONFIG: krb5Config }),
    ...(isChosen || isWritable(usualFolder) ? {} : { KRB5RCACHEDIR: memoryOnly ? tmpdir() : dataDir }),
  };
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
