import { cpSync } from "node:fs";

/** Copies a directory of a running server, without the temporary files that it may rename meanwhile. */
export function copyRunningServerDir(source: string, target: string): void {
  cpSync(source, target, { recursive: true, filter: (path) => !path.endsWith(".tmp") });
}
