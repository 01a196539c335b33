import { validatePath } from "../core/paths/paths.ts";
import { shown } from "../core/optionKinds.ts";
import { BadArgumentsError } from "./zooKeeperErrors.ts";

/** Maximum path length in UTF-16 code units. Servers close the connection if a request is too long. */
const pathLengthMax = 256 * 1024;

/**
 * Validates a path and prepends the chroot ("" if there is none). Set `isOpen` for a sequential create, whose
 * path may end in a slash. Throws a `BadArgumentsError` if the path is invalid.
 */
export function fullPath(path: string, chroot: string, isOpen = false): string {
  const isShort = typeof path === "string" && path.length <= pathLengthMax;
  if (!isShort || !validatePath(isOpen ? `${path}0` : path))
    throw new BadArgumentsError(
      String(path),
      `${shown(path)} is no path of a znode; write one such as "/a/b"`,
    );
  return path === "/" && chroot !== "" && !isOpen ? chroot : chroot + path;
}

/** Strips the chroot from a server-side path. */
export function shownPath(full: string, chroot: string): string {
  return full.startsWith(`${chroot}/`) ? full.slice(chroot.length) : full === chroot ? "/" : full;
}
