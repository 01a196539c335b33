// Derives and verifies the passwords of sessions. See "Session passwords" in docs/design/ensemble.md.
//
// DIFFERS: ZooKeeper derives a password from the session ID alone, so any client can take over any session.
import type { SessionSecret } from "../../../../protocol/records/extensions.ts";
import type { HashFunctions } from "../../auth/hashFunctions.ts";
import { generateSessionPassword } from "../../jvm/sessionPassword.ts";
import type { StoredSecret } from "../../storage/sessionSecretFile.ts";

const passwordBytes = 16;
/**
 * The markers are values of a session ID's second byte. ZooKeeper has the top of its clock there, which takes
 * 30 years of uptime to reach them.
 */
const firstMarker = 0xe0;
const markerCount = 31;

/** `unverified` means that another server may accept the password, so the client must not give up. */
export type PasswordVerdict = "valid" | "wrong" | "unverified";

export class SessionPasswords {
  /** Null until this server has created or received one. Every session then has ZooKeeper's password. */
  secret: StoredSecret | null = null;
  /** The setting `zabra.protectSessions`. */
  readonly isAllowed: boolean;
  readonly #hashFunctions: HashFunctions;
  readonly #newKey: Uint8Array;

  /** @param newKey Unpredictable bytes, which become the key if this server must create one. */
  constructor(isAllowed: boolean, hashFunctions: HashFunctions, newKey: Uint8Array) {
    this.isAllowed = isAllowed;
    this.#hashFunctions = hashFunctions;
    this.#newKey = newKey;
  }

  /** Whether new sessions get secret passwords. */
  get isEnabled(): boolean {
    return this.secret !== null && this.secret.version % 2 === 1;
  }

  /** Switching off moves on to the next marker, so all existing sessions return to ZooKeeper's password. */
  setEnabled(isEnabled: boolean): void {
    if (this.secret !== null && isEnabled !== this.isEnabled)
      this.secret = { ...this.secret, version: this.secret.version + 1 };
  }

  /** Catches up with the switches that other members have seen. */
  advanceTo(version: number): void {
    if (this.secret !== null && version > this.secret.version) this.secret = { ...this.secret, version };
  }

  /** Creates a key if there is none. Its first marker is one that the open sessions do not have. */
  ensureKey(sessionIds: Iterable<bigint>): void {
    if (this.secret !== null && this.secret.key !== null) return;
    let lastMarker = firstMarker - 1;
    for (const id of sessionIds) lastMarker = Math.max(lastMarker, getMarker(id));
    this.secret = { version: 2 * (lastMarker + 1 - firstMarker), key: this.#newKey };
  }

  /** Applies the setting on a server that shares its sessions with no other. Returns the secret. */
  decideAlone(sessionIds: Iterable<bigint>): SessionSecret | null {
    this.ensureKey(sessionIds);
    this.setEnabled(this.isAllowed);
    return this.secret;
  }

  /** Returns the ID that a new session gets in place of the sequential `id`. */
  markSessionId(id: bigint): bigint {
    if (!this.isEnabled || this.secret?.key === null) return id;
    return (id & ~(0xffn << 48n)) | (BigInt(this.#currentMarker) << 48n);
  }

  /** Returns the password for a ConnectResponse. */
  getPassword(sessionId: bigint): Uint8Array {
    const password = this.isProtected(sessionId) ? this.#deriveSecretPassword(sessionId) : null;
    return password ?? generateSessionPassword(sessionId);
  }

  /** Returns whether the session has a secret password, with which ZooKeeper and 0.3.0 cannot resume it. */
  isProtected(sessionId: bigint): boolean {
    return getMarker(sessionId) === this.#currentMarker;
  }

  verify(sessionId: bigint, password: Uint8Array | null): PasswordVerdict {
    const marker = getMarker(sessionId);
    const secretPassword = marker < firstMarker ? undefined : this.#deriveSecretPassword(sessionId);
    if (secretPassword && isSamePassword(password, secretPassword)) return "valid";
    // The other members may have switched off a moment ago.
    if (isSamePassword(password, generateSessionPassword(sessionId)))
      return marker === this.#currentMarker ? "unverified" : "valid";
    return secretPassword === null ? "unverified" : "wrong";
  }

  /** The marker of the sessions that accept only their secret password, or -1. */
  get #currentMarker(): number {
    return this.secret === null ? -1 : firstMarker + ((this.secret.version >>> 1) % markerCount);
  }

  /** All inputs have the same length, so a hash of the key and the ID needs no HMAC. */
  #deriveSecretPassword(sessionId: bigint): Uint8Array | null {
    const key = this.secret?.key ?? null;
    if (key === null) return null;
    const input = new Uint8Array(key.length + 8);
    input.set(key);
    for (let i = 0; i < 8; i++)
      input[key.length + i] = Number(BigInt.asUintN(8, sessionId >> BigInt(56 - 8 * i)));
    return this.#hashFunctions.digest("SHA-256", input).subarray(0, passwordBytes);
  }
}

function getMarker(sessionId: bigint): number {
  return Number(BigInt.asUintN(8, sessionId >> 48n));
}

/** Takes the same time wherever the passwords differ. A null password never matches. */
function isSamePassword(actual: Uint8Array | null, expected: Uint8Array): boolean {
  if (actual === null || actual.length !== expected.length) return false;
  let difference = 0;
  for (let i = 0; i < expected.length; i++) difference |= actual[i] ^ expected[i];
  return difference === 0;
}
