import { toHexString } from "../../../protocol/longs.ts";
import type { ServerView } from "../../core/stats/serverView.ts";
import type { TraceMask } from "../../core/stats/traceMask.ts";
import { envi } from "./envi.ts";
import { conf, cons, crst, mntr, srst, srvr, stat } from "./serverWords.ts";
import { dump, wchc, wchp } from "./sessionWords.ts";
import type { Lines } from "./textPieces.ts";
import { parseWhitelist, TELNET_CLOSE, type ClientWord, type FourLetterWord } from "./wordNames.ts";

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests";
/** Length of the mask that follows stmk: a signed 64-bit integer, big-endian. */
const MASK_BYTES = 8;
/** Number of characters that Apache writes to the socket at once. Each such write counts as a sent packet. */
const PACKET_CHARACTERS = 8192;

/** Settings of the words. `whitelist` is the value of `4lw.commands.whitelist`, or null if it is not set. */
export interface FourLetterOptions {
  readonly whitelist: string | null;
  readonly readOnlyModeEnabled: boolean;
  readonly traceMask: TraceMask;
  /** Whether `mntr` is currently enabled although the whitelist lacks it. */
  readonly allowsMntr?: () => boolean;
}

/** Answers the four-letter words. The caller closes the connection after any answer, even an empty one. */
export class FourLetterWords {
  readonly #enabled: ReadonlySet<string>;
  readonly #traceMask: TraceMask;
  readonly #allowsMntr: (() => boolean) | undefined;

  constructor(options: FourLetterOptions) {
    this.#enabled = parseWhitelist(options.whitelist, options.readOnlyModeEnabled);
    this.#traceMask = options.traceMask;
    this.#allowsMntr = options.allowsMntr;
  }

  /** Returns the number of bytes to read after a word before answering it: 8 for an enabled stmk, else 0. */
  extraBytes(word: ClientWord): number {
    return word === "stmk" && this.#enabled.has(word) ? MASK_BYTES : 0;
  }

  /**
   * Returns the lines of the answer. They may be generated while they are read, and `inPieces` joins them for
   * sending. Other effects of the word take place at once. Returns null for telnet's interrupt if all words
   * are enabled: the connection is then closed without an answer.
   */
  answer(
    word: ClientWord,
    view: ServerView | { readonly mode: null },
    extra: Uint8Array = new Uint8Array(0),
  ): Lines | null {
    const isEnabled = this.#enabled.has(word) || (word === "mntr" && this.#allowsMntr?.() === true);
    if (!isEnabled) return [`${word} is not executed because it is not in the whitelist.\n`];
    if (word === TELNET_CLOSE) return null;
    const text = this.#answer(word, view, extra);
    return typeof text === "string" ? [text] : text;
  }

  #answer(
    word: FourLetterWord,
    view: ServerView | { readonly mode: null },
    extra: Uint8Array,
  ): string | Lines {
    switch (word) {
      // It confirms that the process runs, but not that it serves clients.
      case "ruok":
        return "imok";
      case "envi":
        return envi();
      // Clients find a server that takes writes by it.
      case "isro":
        return view.mode === null ? "null" : view.mode === "read-only" ? "ro" : "rw";
      case "stmk":
        this.#traceMask.value = maskOf(extra);
        return this.#traceMask.value.toString();
      case "gtmk":
        return this.#traceMask.value.toString();
      default:
        // The refusal of `hash` is Apache's only one without a line end.
        if (view.mode === null) return word === "hash" ? NOT_SERVING : `${NOT_SERVING}\n`;
        return servingAnswer(word, view);
    }
  }
}

type ServingWord = Exclude<FourLetterWord, "ruok" | "envi" | "isro" | "gtmk" | "stmk">;

function servingAnswer(word: ServingWord, view: ServerView): string | Lines {
  switch (word) {
    case "conf":
      return conf(view);
    case "cons":
      return cons(view);
    case "crst":
      return crst(view);
    case "dirs":
      return `datadir_size: ${view.dataDirSize()}\nlogdir_size: ${view.logDirSize()}\n`;
    case "dump":
      return dump(view);
    case "hash":
      return view.digestLog
        .map(({ zxid, digest }) => `${toHexString(zxid)}: ${BigInt.asIntN(64, digest)}\n`)
        .join("");
    case "mntr":
      return mntr(view);
    case "srst":
      return srst(view);
    case "srvr":
      return srvr(view);
    case "stat":
      return stat(view);
    case "wchc":
      return wchc(view);
    case "wchp":
      return wchp(view);
    case "wchs": {
      const { connections, paths, watches } = view.watchCounts();
      return `${connections} connections watching ${paths} paths\nTotal watches:${watches}\n`;
    }
  }
}

function maskOf(extra: Uint8Array): bigint {
  return new DataView(extra.buffer, extra.byteOffset, extra.byteLength).getBigInt64(0);
}

/**
 * Returns the number of packets that Apache counts as sent for an answer. Operators who watch
 * `zk_packets_sent` see their own polling in it. The word itself counts as one received packet of 4 bytes,
 * before it is answered.
 */
export function answerPacketCount(answer: { readonly length: number }): number {
  return Math.ceil(answer.length / PACKET_CHARACTERS);
}
