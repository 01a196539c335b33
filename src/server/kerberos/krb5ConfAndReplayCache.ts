import { tmpdir } from "node:os";
import { isWritable } from "../../node/fileQueries.ts";
import type { DiskConfig } from "../config/storageConfig.ts";

/** The settings that determine the data directory, if the server has one. */
export type DataDirConfig = Pick<DiskConfig, "memoryOnly" | "dataDir">;

/** Default directory of the Kerberos library's replay cache, which prevents tokens from being reused. */
const defaultReplayCacheDir = "/var/tmp";

/**
 * Returns the environment variables that configure the Kerberos library's file locations. If the default
 * replay cache directory is not writable, as in many containers, the cache moves to the data directory.
 */
export function buildKerberosEnv(
  krb5Config: string | null,
  { memoryOnly, dataDir }: DataDirConfig,
): Readonly<Record<string, string>> {
  const { KRB5RCACHEDIR, KRB5RCACHENAME } = process.env;
  const isConfigured = KRB5RCACHEDIR !== undefined || KRB5RCACHENAME !== undefined;
  return {
    ...(krb5Config === null ? {} : { KRB5_CONFIG: krb5Config }),
    ...(isConfigured || isWritable(defaultReplayCacheDir)
      ? {}
      : { KRB5RCACHEDIR: memoryOnly ? tmpdir() : dataDir }),
  };
}
