import { errorText } from "../../../core/thrown.ts";
import type { ReadUrl } from "./readUrl.ts";
import { RevocationList } from "./revocationList.ts";

/** How long a CRL is cached, as in Java. Failed fetches are cached for the same time. */
const freshMs = 30_000;
/** Maximum number of cached CRLs. An ensemble and its clients typically have only a few issuers. */
const listsMax = 100;

/** A CRL, or the reason why it could not be loaded. */
export type FoundList = RevocationList | string;

/** Caches recently fetched CRLs by URL. */
export class ListCache {
  readonly #read: ReadUrl;
  readonly #lists = new Map<string, { readonly atMs: number; readonly list: Promise<FoundList> }>();

  constructor(read: ReadUrl) {
    this.#read = read;
  }

  /** Resolves with the CRL at a URL. Handshakes that need the same CRL share one request. */
  get(url: string, nowMs: number): Promise<FoundList> {
    const known = this.#lists.get(url);
    if (known !== undefined && Math.abs(nowMs - known.atMs) < freshMs) return known.list;
    const list = this.#load(url);
    this.#lists.delete(url);
    this.#lists.set(url, { atMs: nowMs, list });
    const [oldest] = this.#lists.keys();
    if (this.#lists.size > listsMax) this.#lists.delete(oldest);
    return list;
  }

  async #load(url: string): Promise<FoundList> {
    try {
      return new RevocationList(await this.#read(url));
    } catch (error) {
      return `cannot be read: ${errorText(error)}`;
    }
  }
}
