/** Returns the file of a committed configuration. Its name ends in the version, in hexadecimal. */
export function dynamicFileOf(configFile: string, version: bigint): string {
  return `${configFile}.dynamic.${BigInt.asUintN(64, version).toString(16)}`;
}

/** Returns the file of a proposed configuration. */
export function nextFileOf(configFile: string): string {
  return `${configFile}.dynamic.next`;
}

/**
 * Returns the version in the name of a dynamic file, or null if there is none. Null counts as version 0
 * (QuorumPeerConfig.getVersionFromFilename).
 */
export function versionOfFile(file: string): bigint | null {
  const word = /\.([0-9a-f]{1,16})$/i.exec(file)?.[1];
  return word === undefined ? null : BigInt.asIntN(64, BigInt(`0x${word}`));
}
