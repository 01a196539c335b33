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
/**
 * Number of characters that ZooKeeper writes to the socket at a time. Each write counts as one sent packet.
 */
const PACKET_CHARACTERS = 8192;

/**
 * Options for the four-letter commands. `whitelist` is the value of `4lw.commands.whitelist`, or null if it
 * is not set.
 */
export interface FourLetterOptions {
  readonly whitelist: string | null;
  readonly readOnlyModeEnabled: boolean;
  readonly traceMask: TraceMask;
  /** Returns whether `mntr` is currently enabled even though it is not in the whitelist. */
  readonly allowsMntr?: () => boolean;
}

/**
 * Executes four-letter commands. The caller closes the connection after every response, even an empty one.
 */
export class FourLetterWords {
  readonly #enabled: ReadonlySet<string>;
  readonly #traceMask: TraceMask;
  readonly #allowsMntr: (() => boolean) | undefined;

  constructor(options: FourLetterOptions) {
    this.#enabled = parseWhitelist(options.whitelist, options.readOnlyModeEnabled);
    this.#traceMask = options.traceMask;
    this.#allowsMntr = options.allowsMntr;
  }

  /**
   * Returns the number of argument bytes to read before executing a command: 8 for stmk if it is enabled,
   * otherwise 0.
   */
  extraBytes(word: ClientWord): number {
    return word === "stmk" && this.#enabled.has(word) ? MASK_BYTES : 0;
  }

  /**
   * Executes a command and returns the response lines. The lines may be generated lazily, and `inPieces`
   * joins them for sending. Side effects take place immediately. Returns null for the telnet interrupt
   * sequence if all commands are enabled; the connection is then closed without a response.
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
      // Confirms that the process is running, but not that it is serving clients.
      case "ruok":
        return "imok";
      case "envi":
        return envi();
      // Clients use this to find a read-write server.
      case "isro":
        return view.mode === null ? "null" : view.mode === "read-only" ? "ro" : "rw";
      case "stmk":
        this.#traceMask.value = maskOf(extra);
        return this.#traceMask.value.toString();
      case "gtmk":
        return this.#traceMask.value.toString();
      default:
        // In ZooKeeper, `hash` is the only command whose error message has no trailing newline.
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
 * Returns the number of packets that ZooKeeper counts as sent for a response. As a result, `zk_packets_sent`
 * includes an operator's own polling. The command itself is counted as one received packet of 4 bytes before
 * it is executed.
 */
export function answerPacketCount(answer: { readonly length: number }): number {
  return Math.ceil(answer.length / PACKET_CHARACTERS);
}
