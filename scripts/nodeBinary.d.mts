export interface NodeBinary {
  readonly path: string;
  readonly version: string;
}

/** The current platform, such as `linux-x64`. */
export const hostPlatform: string;
export function fetchNode(platform: string, versionPrefix: string, cacheDir: string): NodeBinary;
export function findEndOfLife(version: string, now?: Date): string | null;
