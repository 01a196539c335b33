/** Returns the server's path for the path of a client that has this root. */
export function pathBelow(root: string, path: string): string {
  if (root === "/") return path;
  return path === "/" ? root : root + path;
}

/** Returns a path as a client with this root sees it. A path outside of the root stays as it is. */
export function pathSeenFrom(root: string, path: string): string {
  if (path === root) return "/";
  return root !== "/" && path.startsWith(`${root}/`) ? path.slice(root.length) : path;
}

/** Returns an event or a hit as a client with this root sees it. */
export function seenFrom<Told extends { readonly path?: string }>(root: string, told: Told): Told {
  return told.path === undefined ? told : { ...told, path: pathSeenFrom(root, told.path) };
}
