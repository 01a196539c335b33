import type { JuteType } from "../../../protocol/jute/schema.ts";
import { boolean } from "../../../protocol/jute/schema.ts";
import { replyBodyOf, requestBodyOf } from "../../../protocol/records/bodiesByOpcode.ts";
import {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  RequestHeader,
  SASLToken,
  WatcherEvent,
} from "../../../protocol/records/client.ts";
import { MultiResponse } from "../../../protocol/records/multiRecords.ts";
import { Xid } from "../../../protocol/flags.ts";
import { OpCode, opCodeName } from "../../../protocol/opcodes.ts";
import type { WireLine } from "./goldenLines.ts";
import { fromHex, roundTrip, same } from "./roundTrip.ts";

/**
 * With a standard password, a ConnectRequest is 44 bytes and the response is 36. An optional extra byte holds
 * the read-only flag.
 */
const connectResponseBytes = 36;

/** jute.maxbuffer. Longer frames are invalid. */
const frameBytesMax = 0xfffff;

/** A length of this value or more is really ASCII text, starting with "a" or a later letter. */
const wordMin = 0x61000000;

/** The parser state of one connection. */
interface Conversation {
  /** The bytes of a partial frame that continues on the next line. */
  readonly held: Record<WireLine["dir"], Uint8Array>;
  /** Index of the last line that contained bytes. */
  readonly lastLine: Record<WireLine["dir"], number>;
  readonly connected: Record<WireLine["dir"], boolean>;
  /** Requests awaiting a reply, in order. */
  readonly asked: { xid: number; type: number }[];
  /** Whether the stream consists of four-letter commands and their output. */
  words: boolean;
}

/**
 * Returns the outcome of every recording line that completes a frame, by index: either `same` or the reason
 * for the difference. Lines that record a close or a period without traffic have no outcome. Neither does a
 * connection that starts with a four-letter command, because it contains no frames.
 */
export function wireOutcomes(lines: readonly WireLine[]): Map<number, string> {
  const outcomes = new Map<number, string>();
  const talks = new Map<number, Conversation>();
  for (const [index, line] of lines.entries()) {
    const talk = talks.get(line.conn) ?? newConversation();
    talks.set(line.conn, talk);
    if (line.hex !== "") talk.lastLine[line.dir] = index;
    const found = lineOutcomes(line, talk);
    if (found.length > 0)
      outcomes.set(index, found.every((outcome) => outcome === same) ? same : found.join("; "));
  }
  for (const talk of talks.values()) {
    for (const dir of ["c2s", "s2c"] as const) {
      const left = talk.held[dir].length;
      if (left > 0 && !talk.words) outcomes.set(talk.lastLine[dir], `ends ${left} bytes into a frame`);
    }
  }
  return outcomes;
}

function newConversation(): Conversation {
  const none = new Uint8Array(0);
  return {
    held: { c2s: none, s2c: none },
    connected: { c2s: false, s2c: false },
    lastLine: { c2s: -1, s2c: -1 },
    asked: [],
    words: false,
  };
}

/** Splits frames independently of FrameSplitter, which is tested elsewhere. */
function lineOutcomes(line: WireLine, talk: Conversation): string[] {
  const outcomes: string[] = [];
  let bytes = new Uint8Array([...talk.held[line.dir], ...fromHex(line.hex)]);
  while (bytes.length >= 4 && !talk.words) {
    const length = new DataView(bytes.buffer, bytes.byteOffset).getInt32(0);
    talk.words = length >= wordMin && !talk.connected.c2s;
    if (talk.words) return [];
    if (length < 0 || length > frameBytesMax) {
      outcomes.push(`frame length ${length}`);
      bytes = new Uint8Array(0);
      break;
    }
    if (bytes.length < 4 + length) break;
    outcomes.push(frameOutcome(line.dir, bytes.subarray(4, 4 + length), talk));
    bytes = bytes.slice(4 + length);
  }
  talk.held[line.dir] = bytes;
  return outcomes;
}

function frameOutcome(dir: WireLine["dir"], frame: Uint8Array, talk: Conversation): string {
  if (!talk.connected[dir]) {
    talk.connected[dir] = true;
    return roundTrip(frame, connectParts(dir, frame));
  }
  return dir === "c2s" ? requestOutcome(frame, talk) : replyOutcome(frame, talk);
}

function connectParts(dir: WireLine["dir"], frame: Uint8Array): JuteType<unknown>[] {
  if (dir === "s2c")
    return frame.length > connectResponseBytes ? [ConnectResponse, boolean] : [ConnectResponse];
  const passwordLength = frame.length < 28 ? 0 : new DataView(frame.buffer, frame.byteOffset).getInt32(24);
  return frame.length > 28 + Math.max(passwordLength, 0) ? [ConnectRequest, boolean] : [ConnectRequest];
}

function requestOutcome(frame: Uint8Array, talk: Conversation): string {
  if (frame.length < 8) return roundTrip(frame, [RequestHeader]);
  const header = RequestHeader.decode(frame);
  talk.asked.push(header);
  const body = requestBodyOf(header.type);
  return body === undefined
    ? `no request ${opCodeName(header.type)}`
    : roundTrip(frame, [RequestHeader, body]);
}

function replyOutcome(frame: Uint8Array, talk: Conversation): string {
  if (frame.length < 16) return roundTrip(frame, [ReplyHeader]);
  const { xid, err } = ReplyHeader.decode(frame);
  const at = talk.asked.findIndex((asked) => (asked.type === OpCode.ping ? Xid.PING : asked.xid) === xid);
  if (at < 0) {
    if (xid === Xid.NOTIFICATION) return roundTrip(frame, [ReplyHeader, WatcherEvent]);
    const connecting = talk.asked.some(({ type }) => type === OpCode.createSession);
    return connecting ? roundTrip(frame, connectParts("s2c", frame)) : `no request had xid ${xid}`;
  }
  const [{ type }] = talk.asked.splice(at, 1);
  if (err !== 0) return roundTrip(frame, errorParts(type, frame));
  const body = replyBodyOf(type);
  return body === undefined ? `no reply ${opCodeName(type)}` : roundTrip(frame, [ReplyHeader, body]);
}

function errorParts(type: number, frame: Uint8Array): JuteType<unknown>[] {
  if (type === OpCode.sasl) return [ReplyHeader, SASLToken];
  const partial = type === OpCode.multiRead && frame.length > 16;
  return partial ? [ReplyHeader, MultiResponse] : [ReplyHeader];
}

/**
 * Determines from the following lines how ZooKeeper responded to a client frame: `closes`, `err -5` (plus `
 * and closes` if it also closed the connection), `answers` (err 0 or a ConnectResponse), or `nothing` (no
 * response before the scenario ended).
 */
export function answerTo(lines: readonly WireLine[], index: number): string {
  const { conn } = lines[index];
  const rest = lines.slice(index + 1).filter((line) => line.conn === conn);
  const until = rest.findIndex((line) => line.dir === "c2s" && line.hex !== "");
  const answers = until < 0 ? rest : rest.slice(0, until);
  const texts: string[] = [];
  for (const { dir, hex, eof } of answers) {
    if (dir === "s2c" && eof === true) texts.push("closes");
    if (hex === "") continue;
    const err = hex.length < 40 ? 0 : ReplyHeader.decode(fromHex(hex), 4).err;
    texts.push(hex.length === 40 || err === -5 ? `err ${err}` : "answers");
  }
  return texts.length === 0 ? "nothing" : texts.join(" and ");
}
