// The size scan, a Zabra extension that lists the znodes of a subtree with their sizes, one page at a time.
// The request is a getData of a path that cannot exist, so other servers reply with NONODE and keep the
// connection open. The page is the data in the reply.
import { int, long, record, ustring, vector, type Infer } from "../jute/schema.ts";

const pathPrefix = "zabra:sizes:";

export interface SizeScanRequest {
  readonly root: string;
  /** 0 for the first page, and then the `nextCursor` of the previous page. */
  readonly cursor: number;
}

export function formatSizeScanPath({ root, cursor }: SizeScanRequest): string {
  return `${pathPrefix}${cursor}:${root}`;
}

/** Returns null for a path that does not request a size scan. */
export function parseSizeScanPath(path: string | null): SizeScanRequest | null {
  if (path === null || !path.startsWith(pathPrefix)) return null;
  const cursor = /^\d{1,10}(?=:\/)/.exec(path.slice(pathPrefix.length))?.[0];
  if (cursor === undefined) return null;
  return { root: path.slice(pathPrefix.length + cursor.length + 1), cursor: Number(cursor) };
}

/** The `dataLength` of a znode that the client can list, but not read. Its descendants are omitted. */
export const unreadableLength = -1;
/** The `nextCursor` of the last page. */
export const endCursor = -1;

const SizeScanEntry = record("SizeScanEntry", { path: ustring, dataLength: int, numChildren: int });
export type SizeScanEntry = Infer<typeof SizeScanEntry>;

/** A cursor is valid only on its own connection, so all pages of a scan must have the same `connectionId`. */
export const SizeScanPage = record("SizeScanPage", {
  connectionId: long,
  nextCursor: int,
  entries: vector(SizeScanEntry),
});
