/** Returns the file path for a committed configuration. The name ends with the version in hexadecimal. */
export function dynamicFileOf(configFile: string, version: bigint): string {
  return `${configFile}.dynamic.${BigInt.asUintN(64, version).toString(16)}`;
}

/** Returns the file path for a proposed configuration. */
export function nextFileOf(configFile: string): string {
  return `${configFile}.dynamic.next`;
}

/**
 * Returns the version from a dynamic configuration file's name, or null if there is none. Null is treated as
 * version 0 (QuorumPeerConfig.getVersionFromFilename).
 */
export function versionOfFile(file: string): bigint | null {
  const word = /\.([0-9a-f]{1,16})$/i.exec(file)?.[1];
  return word === undefined ? null : BigInt.asIntN(64, BigInt(`0x${word}`));
}
