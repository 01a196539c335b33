export interface FoundNode {
  readonly path: string;
  readonly version: string;
}

/** The current platform, such as `linux-x64`. */
export const here: string;
export function fetchNode(platform: string, wanted: string, cache: string): FoundNode;
