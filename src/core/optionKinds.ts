/** What one option takes. */
export interface OptionKind {
  takes(value: unknown): boolean;
  /** What to write, for the refusal of another value. */
  readonly write: string;
  /** True if the refusal must not repeat the value. */
  readonly isSecret?: boolean;
}

/** The options of a call by name. A call refuses all others. */
export type OptionKinds<Options> = { readonly [Name in keyof Required<Options>]: OptionKind };

type Kinds = Readonly<Record<string, OptionKind>>;
type Form = Readonly<Record<string, unknown>>;

/** Lists, maps and bytes have no options. */
const isForm = (value: unknown): value is Form =>
  typeof value === "object" && value !== null && !(Symbol.iterator in value);

/**
 * Throws a TypeError that says what to write if `form` has an option that is not in `kinds`, or one with a
 * value that it does not take. Options that are undefined count as left out.
 *
 * @param owner Names the call for the message.
 * @param needed Options that may not be left out.
 */
export function checkOptions(owner: string, form: unknown, kinds: Kinds, needed?: readonly string[]): void {
  if (form === undefined && needed === undefined) return;
  if (!isForm(form))
    throw new TypeError(
      // The text may be a secret.
      `${owner} takes an object with ${Object.keys(kinds).join(", ")}, and not ${typeof form === "string" ? "text" : shown(form)}`,
    );
  for (const name in form) {
    const value = form[name];
    if (value !== undefined && kinds[name]?.takes?.(value) !== true) refuse(owner, form, name, kinds);
  }
  const missing = needed?.find((name) => form[name] === undefined);
  if (missing !== undefined)
    throw new TypeError(`${owner} has no ${missing}; write ${kinds[missing].write} for it`);
}

type KindsByAct = Readonly<Record<string, Kinds>>;

/**
 * Throws a TypeError that says what to write if one of several operations has no key of `kinds`, several of
 * them, or other options than that key has there.
 *
 * @param owner The call that the operations are for.
 */
export function checkOps(owner: string, ops: unknown, kinds: KindsByAct): void {
  if (!Array.isArray(ops)) throw new TypeError(`${owner} takes a list of operations, and not ${shown(ops)}`);
  for (const op of ops) checkOp(owner, op, kinds);
}

function checkOp(owner: string, op: unknown, kinds: KindsByAct): void {
  let act = "";
  let other = "";
  if (isForm(op)) for (const name in kinds) if (name in op) [act, other] = [name, act];
  if (other !== "")
    throw new TypeError(`an operation of ${owner} is for ${other} and ${act} at once; write one for each`);
  if (isForm(op) && act !== "") return checkOptions(`${act} in ${owner}`, op, kinds[act]);
  const found = isForm(op) ? `has only ${Object.keys(op).join(", ") || "nothing"}` : `is ${shown(op)}`;
  const acts = Object.keys(kinds);
  throw new TypeError(
    `an operation of ${owner} ${found}; write { ${acts[0]}: "/a" }, or ${acts.slice(1).join(", ")} in its place`,
  );
}

function refuse(owner: string, form: Form, name: string, kinds: Kinds): void {
  if (Object.hasOwn(kinds, name)) {
    const { write, isSecret = false } = kinds[name];
    const value = isSecret && typeof form[name] === "string" ? "text" : shown(form[name]);
    throw new TypeError(`${name} is ${value}; write ${write}`);
  }
  // Whoever hands over a whole stat means its version.
  if (kinds["version"] === version && isStat(form)) return;
  // What get and getAcl answer has the data or the ACL for a new znode.
  if (Object.hasOwn(kinds, "mode") && name === "stat" && isStat(form["stat"])) return;
  const meant = meantBy(form, name, kinds);
  const known = meant === undefined ? `, only ${Object.keys(kinds).join(", ")}` : `; write ${meant}`;
  throw new TypeError(`${owner} has no option ${name}${known}`);
}

const isStat = (value: unknown): boolean =>
  isForm(value) && typeof value["czxid"] === "bigint" && "version" in value;

/** Returns what to write for a name that other libraries have, or that is misspelt. */
function meantBy(form: Form, name: string, kinds: Kinds): string | undefined {
  const has = (option: string): boolean => Object.hasOwn(kinds, option);
  if (has("mode") && /^(?:ephemeral|sequen|persistent|container)/i.test(name)) return modeMeantBy(form);
  if (has("signal") && /^(?:aborted|abort)$/.test(name)) return "{ signal }";
  if (has("signal") && /^time_?out/i.test(name) && !has("sessionTimeoutMs"))
    return "{ signal: AbortSignal.timeout(ms) }";
  return nearest(name, Object.keys(kinds));
}

function modeMeantBy(form: Form): string {
  const isOn = (word: RegExp): boolean =>
    Object.keys(form).some((name) => word.test(name) && form[name] !== false);
  if (isOn(/^container/i)) return '{ mode: "container" }';
  const kind = isOn(/^ephemeral/i) ? "ephemeral" : "persistent";
  return `{ mode: "${kind}${isOn(/sequen/i) ? "-sequential" : ""}" }`;
}

const lettersOf = (word: string): string => word.toLowerCase().replace(/[^a-z]/g, "");

/** Returns the name with the letters of `word`, as `ephemeral-sequential` for EPHEMERAL_SEQUENTIAL. */
export function sameLetters(word: string, names: readonly string[]): string | undefined {
  return names.find((name) => lettersOf(name) === lettersOf(word));
}

/** Returns the name that has all letters of `word` in their order, or whose letters `word` has. */
function nearest(word: string, names: readonly string[]): string | undefined {
  const wanted = lettersOf(word);
  if (wanted.length < 3) return undefined;
  const isWithin = (part: string, whole: string): boolean => {
    let at = 0;
    for (const letter of whole) if (letter === part[at]) at++;
    return at === part.length;
  };
  return (
    sameLetters(word, names) ??
    names.find(
      (name) => isWithin(wanted, lettersOf(name)) || (name.length > 2 && isWithin(lettersOf(name), wanted)),
    )
  );
}

/** Longest text that a message repeats. */
const shownLengthMax = 100;

/** Returns a value as a message has it. */
export function shown(value: unknown): string {
  if (typeof value === "string")
    return value.length > shownLengthMax ? `a text of ${value.length} characters` : JSON.stringify(value);
  if (Array.isArray(value)) return "a list";
  if (typeof value === "object" && value !== null)
    return Symbol.iterator in value ? "a map or a list" : "an object";
  return typeof value === "function" ? "a function" : String(value);
}

/** Takes true and false. */
export const flag: OptionKind = {
  takes: (value) => typeof value === "boolean" || value === null,
  write: "true or false",
};

/** For what is checked where it is used. */
export const anything: OptionKind = { takes: () => true, write: "" };

export const text: OptionKind = { takes: (value) => typeof value === "string", write: "text" };

export const signal: OptionKind = {
  takes: (value) => value === null || (isForm(value) && typeof value["addEventListener"] === "function"),
  write: "an AbortSignal, such as controller.signal",
};

/** The data of a znode, or a secret. */
export const data: OptionKind = {
  takes: (value) => typeof value === "string" || ArrayBuffer.isView(value),
  write: "text or a Uint8Array",
};

/** Versions have 32 bits, and go on below zero after 2^31 changes. */
const isVersion = (value: unknown): boolean =>
  typeof value === "number"
    ? (value | 0) === value
    : typeof value === "string" && /^-?\d{1,10}$/.test(value) && isVersion(Number(value));

/** The version of a znode's data. */
export const version: OptionKind = { takes: isVersion, write: "a whole number, such as stat.version" };

/** The version of a znode's ACL. */
export const aclVersion: OptionKind = { takes: isVersion, write: "a whole number, such as stat.aversion" };
