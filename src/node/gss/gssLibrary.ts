/** The subset of the koffi API used here. Bound functions return the result of the C function. */
export interface Koffi {
  load(path: string | null): { func(definition: string): (...words: readonly unknown[]) => unknown };
  struct(name: string, members: Readonly<Record<string, string>>): unknown;
}

/**
 * The principal that this process uses to accept or initiate authentication, and the location of its
 * credentials.
 */
export interface GssIdentity {
  readonly use: "accept" | "initiate";
  /** The principal, or null to use the ticket cache's default principal. */
  readonly principal: string | null;
  /** Keytab path. Null to use the krb5.conf default, or if only a ticket cache is used. */
  readonly keyTab: string | null;
  /** The initiator's ticket cache. Acceptors do not have a ticket cache. */
  readonly ticketCache: string | null;
  /** True for a ZooKeeper client. */
  readonly isClient?: boolean;
}

/**
 * The peer: either a literal principal name, or a host-based service whose realm is resolved from krb5.conf.
 */
export type GssTarget = string | { readonly service: string; readonly host: string };

/** A GSSAPI call. `login` identifies the authentication exchange that the call belongs to. */
export type GssRequest =
  | { readonly call: "defaultRealm" }
  | { readonly call: "acquire" | "forget"; readonly identity: GssIdentity }
  | {
      readonly call: "accept";
      readonly login: number;
      readonly identity: GssIdentity;
      readonly bytes: Uint8Array;
    }
  | {
      readonly call: "initiate";
      readonly login: number;
      readonly identity: GssIdentity;
      readonly target: GssTarget;
      readonly bytes: Uint8Array;
    }
  | { readonly call: "wrap" | "unwrap"; readonly login: number; readonly bytes: Uint8Array }
  | { readonly call: "release"; readonly login: number };

/** The result of a GSSAPI call. */
export interface GssReply {
  /** A token to send to the peer, or the unwrapped payload of a signed message. */
  readonly bytes: Uint8Array;
  /**
   * Depending on the call: the peer's name once it is known, the default realm, or the identity's full
   * principal name.
   */
  readonly name: string | null;
  /** Remaining lifetime of the identity's tickets, in seconds. */
  readonly secondsLeft: number;
}

/** A C out-parameter, filled in by the call. */
type Slot = [unknown];
interface GssBuffer {
  length: number;
  value: unknown;
}
type GssCall = (...words: readonly unknown[]) => number;

/**
 * Bindings to the system GSSAPI library through koffi. All calls block, so they must run in a worker thread.
 *
 * The source of this class is embedded in the worker script (`gssThread.ts`), so the class must not reference
 * anything else in this module.
 */
export class GssLibrary {
  readonly #koffi: Koffi;
  readonly #calls: ReadonlyMap<string, GssCall>;
  /**
   * memcpy. The koffi alternatives retain off-heap memory: a view until it is garbage collected, and `decode`
   * permanently.
   */
  readonly #copy: (...words: readonly unknown[]) => unknown;
  readonly #contexts = new Map<number, Slot>();
  /**
   * Credential handles, keyed by the identity's JSON. The library rereads an acceptor's keytab on each
   * authentication.
   */
  readonly #identities = new Map<string, Slot>();

  /** @param environment Environment variables for the library (`kerberosEnvironment`). */
  constructor(koffi: Koffi, path: string, environment: Readonly<Record<string, string>>) {
    this.#koffi = koffi;
    const library = koffi.load(path);
    // A worker's process.env is a copy that native code cannot see.
    const set = koffi.load(null).func("int setenv(const char *name, const char *value, int replaces)");
    for (const [name, value] of Object.entries(environment)) set(name, value, 1);
    this.#copy = koffi.load(null).func("void memcpy(uint8_t *to, const void *from, size_t count)");
    koffi.struct("GssBuffer", { length: "size_t", value: "void *" });
    koffi.struct("GssOid", { length: "uint32_t", elements: "const uint8_t *" });
    koffi.struct("GssOidSet", { count: "size_t", elements: "GssOid *" });
    koffi.struct("GssStoreEntry", { key: "const char *", value: "const char *" });
    koffi.struct("GssStore", { count: "uint32_t", elements: "GssStoreEntry *" });
    const minor = "_Out_ uint32_t *minor";
    const definitions = {
      importName: `gss_import_name(${minor}, GssBuffer *text, GssOid *type, _Out_ void **name)`,
      canonicalize: `gss_canonicalize_name(${minor}, void *name, GssOid *mech, _Out_ void **canonical)`,
      displayName: `gss_display_name(${minor}, void *name, _Out_ GssBuffer *text, void *type)`,
      releaseName: `gss_release_name(${minor}, _Inout_ void **name)`,
      acquire:
        `gss_acquire_cred_from(${minor}, void *name, uint32_t seconds, GssOidSet *mechs, int use, GssStore *store, ` +
        "_Out_ void **identity, void *actual, _Out_ uint32_t *left)",
      inquire: `gss_inquire_cred(${minor}, void *identity, _Out_ void **name, void *left, void *use, void *mechs)`,
      releaseIdentity: `gss_release_cred(${minor}, _Inout_ void **identity)`,
      accept:
        `gss_accept_sec_context(${minor}, _Inout_ void **context, void *identity, GssBuffer *token, void *bindings, ` +
        "_Out_ void **peer, void *mech, _Out_ GssBuffer *answer, void *flags, void *seconds, void *delegated)",
      initiate:
        `gss_init_sec_context(${minor}, void *identity, _Inout_ void **context, void *target, GssOid *mech, ` +
        "uint32_t flags, uint32_t seconds, void *bindings, GssBuffer *token, void *actual, _Out_ GssBuffer *answer, " +
        "void *given, void *left)",
      wrap:
        `gss_wrap(${minor}, void *context, int encrypts, uint32_t quality, GssBuffer *bytes, void *state, ` +
        "_Out_ GssBuffer *wrapped)",
      unwrap: `gss_unwrap(${minor}, void *context, GssBuffer *wrapped, _Out_ GssBuffer *bytes, void *state, void *quality)`,
      deleteContext: `gss_delete_sec_context(${minor}, _Inout_ void **context, void *answer)`,
      releaseBuffer: `gss_release_buffer(${minor}, _Inout_ GssBuffer *buffer)`,
      status:
        `gss_display_status(${minor}, uint32_t code, int kind, GssOid *mech, _Inout_ uint32_t *more, ` +
        "_Out_ GssBuffer *text)",
    };
    const call = (definition: string): GssCall => {
      const run = library.func(`uint32_t ${definition}`);
      return (...words) => Number(run(...words));
    };
    this.#calls = new Map(Object.entries(definitions).map(([name, definition]) => [name, call(definition)]));
  }

  /** Executes a call. On failure, throws an Error with the library's message. */
  run(request: GssRequest): GssReply {
    const nothing = { bytes: new Uint8Array(0), name: null, secondsLeft: 0 };
    switch (request.call) {
      case "defaultRealm":
        return { ...nothing, name: this.#defaultRealm() };
      case "acquire":
        return { ...nothing, ...this.#acquire(request.identity) };
      case "forget":
        this.#forget(request.identity);
        return nothing;
      case "accept":
        return { ...nothing, ...this.#accept(request.login, request.identity, request.bytes) };
      case "initiate":
        return {
          ...nothing,
          ...this.#initiate(request.login, request.identity, request.target, request.bytes),
        };
      case "wrap":
        return { ...nothing, bytes: this.#wrap(request.login, request.bytes) };
      case "unwrap":
        return { ...nothing, bytes: this.#unwrap(request.login, request.bytes) };
      case "release":
        this.#release(request.login);
        return nothing;
    }
  }

  /** Returns the realm for unqualified principals, or an empty string if krb5.conf has no default realm. */
  #defaultRealm(): string {
    try {
      const name = this.#name("any");
      const [minor, canonical]: [Slot, Slot] = [[0], [null]];
      this.#check(this.#call("canonicalize", minor, name[0], this.#mech(), canonical), minor);
      this.#call("releaseName", [0], name);
      return this.#textOf(canonical).split("@")[1] ?? "";
    } catch {
      return "";
    }
  }

  /**
   * Acquires the credentials (keys or tickets) for an identity. With a keytab, the library reads the file to
   * obtain and renew tickets automatically.
   */
  #acquire(identity: GssIdentity): { name: string; secondsLeft: number } {
    const { principal, keyTab, ticketCache, use } = identity;
    const entries: { key: string; value: string }[] = [];
    const isAcceptor = use === "accept";
    if (keyTab !== null) entries.push({ key: isAcceptor ? "keytab" : "client_keytab", value: keyTab });
    if (ticketCache !== null) entries.push({ key: "ccache", value: ticketCache });
    const name: Slot = principal === null ? [null] : this.#name(principal);
    const [minor, found, left]: [Slot, Slot, Slot] = [[0], [null], [0]];
    const mechs = { count: 1, elements: [this.#mech()] };
    const store = { count: entries.length, elements: entries };
    const forever = 0xffffffff;
    const major = this.#call(
      "acquire",
      minor,
      name[0],
      forever,
      mechs,
      isAcceptor ? 2 : 1,
      store,
      found,
      null,
      left,
    );
    if (name[0] !== null) this.#call("releaseName", [0], name);
    this.#check(major, minor);
    const key = JSON.stringify(identity);
    const old = this.#identities.get(key);
    if (old !== undefined) this.#call("releaseIdentity", [0], old);
    this.#identities.set(key, found);
    const own: Slot = [null];
    this.#check(this.#call("inquire", minor, found[0], own, null, null, null), minor);
    return { name: this.#textOf(own), secondsLeft: Number(left[0]) };
  }

  /** Discards an identity's tickets. New tickets are obtained from the keytab on demand. */
  #forget(identity: GssIdentity): void {
    const key = JSON.stringify(identity);
    const found = this.#identities.get(key);
    if (found === undefined || identity.ticketCache === null) return;
    this.#identities.delete(key);
    this.#call("releaseIdentity", [0], found);
    // GSSAPI has no call to destroy a ticket cache.
    const library = this.#koffi.load("libkrb5.so.3");
    const [context, cache]: [Slot, Slot] = [[null], [null]];
    library.func("int krb5_init_context(_Out_ void **context)")(context);
    library.func("int krb5_cc_resolve(void *context, const char *name, _Out_ void **cache)")(
      context[0],
      identity.ticketCache,
      cache,
    );
    library.func("int krb5_cc_destroy(void *context, void *cache)")(context[0], cache[0]);
    library.func("void krb5_free_context(void *context)")(context[0]);
  }

  /** Processes a token from the initiator. */
  #accept(id: number, identity: GssIdentity, token: Uint8Array): { bytes: Uint8Array; name: string | null } {
    const context = this.#context(id);
    const [minor, peer, answer]: [Slot, Slot, GssBuffer] = [[0], [null], { length: 0, value: null }];
    const major = this.#call(
      "accept",
      minor,
      context,
      this.#identity(identity),
      this.#buffer(token),
      null,
      peer,
      null,
      answer,
      null,
      null,
      null,
    );
    const bytes = this.#take(answer);
    this.#check(major, minor);
    return { bytes, name: (major & 1) === 1 ? null : this.#textOf(peer) };
  }

  /** Starts or continues authenticating to the `target` principal, using the peer's latest token. */
  #initiate(
    id: number,
    identity: GssIdentity,
    target: GssTarget,
    token: Uint8Array,
  ): { bytes: Uint8Array; name: string | null } {
    const context = this.#context(id);
    // Rereads the keytab to renew tickets that are about to expire.
    if (context[0] === null) this.#acquire(identity);
    const name = this.#name(target);
    const [minor, answer]: [Slot, GssBuffer] = [[0], { length: 0, value: null }];
    const major = this.#call(
      "initiate",
      minor,
      this.#identity(identity),
      context,
      name[0],
      this.#mech(),
      // GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG: mutual authentication and token sequence checking.
      2 | 8,
      0,
      null,
      this.#buffer(token),
      null,
      answer,
      null,
      null,
    );
    const bytes = this.#take(answer);
    this.#call("releaseName", [0], name);
    this.#check(major, minor);
    return { bytes, name: (major & 1) === 1 ? null : typeof target === "string" ? target : target.host };
  }

  /** Signs a message for the peer. */
  #wrap(id: number, bytes: Uint8Array): Uint8Array {
    const [minor, wrapped]: [Slot, GssBuffer] = [[0], { length: 0, value: null }];
    this.#check(
      this.#call("wrap", minor, this.#context(id)[0], 0, 0, this.#buffer(bytes), null, wrapped),
      minor,
    );
    return this.#take(wrapped);
  }

  #unwrap(id: number, token: Uint8Array): Uint8Array {
    const [minor, bytes]: [Slot, GssBuffer] = [[0], { length: 0, value: null }];
    this.#check(
      this.#call("unwrap", minor, this.#context(id)[0], this.#buffer(token), bytes, null, null),
      minor,
    );
    return this.#take(bytes);
  }

  /** Deletes the security context of an authentication exchange. */
  #release(id: number): void {
    const context = this.#contexts.get(id);
    this.#contexts.delete(id);
    if (context !== undefined && context[0] !== null) this.#call("deleteContext", [0], context, null);
  }

  #call(name: string, ...words: readonly unknown[]): number {
    const run = this.#calls.get(name);
    if (run === undefined) throw new Error(`no call ${name}`);
    return run(...words);
  }

  #context(id: number): Slot {
    let context = this.#contexts.get(id);
    if (context === undefined) this.#contexts.set(id, (context = [null]));
    return context;
  }

  #identity(identity: GssIdentity): unknown {
    const key = JSON.stringify(identity);
    if (!this.#identities.has(key)) this.#acquire(identity);
    return this.#identities.get(key)?.[0];
  }

  /**
   * Imports either a literal principal name without a DNS lookup (GSS_KRB5_NT_PRINCIPAL_NAME) or a host-based
   * service name (GSS_C_NT_HOSTBASED_SERVICE).
   */
  #name(who: GssTarget): Slot {
    const [minor, name]: [Slot, Slot] = [[0], [null]];
    const isWritten = typeof who === "string";
    const type = this.#oid(isWritten ? "2a864886f71201020201" : "2a864886f71201020104");
    const text = Buffer.from(isWritten ? who : `${who.service}@${who.host}`);
    this.#check(this.#call("importName", minor, this.#buffer(text), type, name), minor);
    return name;
  }

  /** Converts a GSSAPI name to a string and releases the name. */
  #textOf(name: Slot): string {
    const text: GssBuffer = { length: 0, value: null };
    const minor: Slot = [0];
    this.#check(this.#call("displayName", minor, name[0], text, null), minor);
    this.#call("releaseName", [0], name);
    return Buffer.from(this.#take(text)).toString("utf8");
  }

  /** Returns the OID of the Kerberos 5 mechanism. */
  #mech(): unknown {
    return this.#oid("2a864886f712010202");
  }

  #oid(hex: string): unknown {
    const elements = Buffer.from(hex, "hex");
    return { length: elements.length, elements };
  }

  #buffer(bytes: Uint8Array): GssBuffer {
    return { length: bytes.length, value: bytes.length === 0 ? null : bytes };
  }

  /** Copies a buffer allocated by the library and frees the original. */
  #take(buffer: GssBuffer): Uint8Array {
    const bytes = new Uint8Array(Number(buffer.length));
    if (bytes.length > 0) this.#copy(bytes, buffer.value, bytes.length);
    if (buffer.value !== null) this.#call("releaseBuffer", [0], buffer);
    return bytes;
  }

  /**
   * Throws an Error with the library's message if a call failed. The upper 16 bits of `major` hold the error
   * code.
   */
  #check(major: number, [minor]: Slot): void {
    if (major >>> 16 === 0) return;
    const texts = [this.#status(major, 1), Number(minor) === 0 ? "" : this.#status(Number(minor), 2)];
    throw new Error(texts.filter((text) => text !== "").join(": "));
  }

  #status(code: number, kind: number): string {
    const text: GssBuffer = { length: 0, value: null };
    const major = this.#call("status", [0], code, kind, this.#mech(), [0], text);
    return major >>> 16 === 0 ? Buffer.from(this.#take(text)).toString("utf8") : `code ${code}`;
  }
}
