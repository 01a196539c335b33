import { userInfo } from "node:os";

/** The user that runs this process. */
export interface OwnUser {
  /** Equivalent to Java's `user.name`. */
  readonly name: string;
  /** Home directory, equivalent to Java's `user.home`. */
  readonly home: string;
}

/**
 * Returns the user running this process. In a container, the UID may have no entry in the password file.
 *
 * @param read Throws if there is no entry.
 */
export function ownUser(read: () => { username: string; homedir: string } = userInfo): OwnUser {
  try {
    const { username, homedir } = read();
    return { name: username, home: homedir };
  } catch {
    return { name: process.env["USER"] ?? "?", home: process.env["HOME"] ?? "/" };
  }
}

/** Returns the directory that a shell substitutes for `~`. */
export function homeFolder(env: Readonly<Record<string, string | undefined>>): string {
  return env["HOME"] ?? ownUser().home;
}
