import type { SecureContextOptions } from "node:tls";
import type { TlsServerOptions } from "./tlsServerOptions.ts";

import { chainSpan, isWithin, steadySpan, validSpan } from "./certificateUse.ts";
import type { KeyUse, Span } from "./certificateUse.ts";
import type { ClientHello } from "./clientHello.ts";
import { chooseKeys } from "./keyChoice.ts";
import { contextWith } from "./secureContext.ts";
import { wallMs } from "../../node/realTime.ts";

/**
 * Maximum number of cached contexts. The peer supplies the host name, so there can be many different key
 * selections.
 */
const CHOICES_MAX = 64;

/**
 * Provides a TLS context with suitable keys for each handshake, and caches it per key selection. When a
 * server certificate or a trusted certificate becomes valid or expires, all contexts are recreated, and
 * earlier TLS sessions cannot be resumed.
 */
export class HandshakeContexts<Context> {
  readonly #use: KeyUse;
  readonly #now: () => number;
  readonly #make: (options: SecureContextOptions) => Context;
  readonly #made = new Map<string, Context>();
  #server: TlsServerOptions;
  #steady: Span;

  constructor(
    server: TlsServerOptions,
    use: KeyUse,
    make: (options: SecureContextOptions) => Context,
    now: () => number = wallMs,
  ) {
    this.#server = server;
    this.#use = use;
    this.#make = make;
    this.#now = now;
    this.#steady = steadySpanOf(server, now());
  }

  /** Replaces the stores for all subsequent handshakes. */
  replace(server: TlsServerOptions): void {
    this.#server = server;
    this.#steady = steadySpanOf(server, this.#now());
    this.#made.clear();
  }

  /** Whether key selection depends on the client. */
  get dependsOnClient(): boolean {
    return this.#server.keys.length > 1;
  }

  /** Returns the context for a new handshake. */
  get(hello?: ClientHello): Context {
    const nowMs = this.#now();
    if (!isWithin(this.#steady, nowMs)) this.replace(this.#server);
    const { keys } = this.#server;
    const wish = { use: this.#use, nowMs, hostName: hello?.hostName, kinds: hello?.kinds };
    const chosen = chooseKeys(keys, wish);
    const name = chosen.map((key) => keys.indexOf(key)).join();
    const known = this.#made.get(name);
    if (known !== undefined) return known;
    if (this.#made.size >= CHOICES_MAX) this.#made.clear();
    const context = this.#make(contextWith(this.#server, chosen));
    this.#made.set(name, context);
    return context;
  }
}

function steadySpanOf({ keys, trusted }: TlsServerOptions, nowMs: number): Span {
  return steadySpan([...keys.map(({ chain }) => chainSpan(chain)), ...trusted.map(validSpan)], nowMs);
}
