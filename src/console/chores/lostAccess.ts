import type { ACL } from "../../../protocol/records/client.ts";
import { permsText } from "../../core/auth/aclText.ts";
import { ipProvider } from "../../core/auth/providers/ipProvider.ts";
import { nameText } from "../nameText.ts";
import { counted } from "../timeWords.ts";

const words: Readonly<Record<string, string>> = {
  r: "read",
  w: "write",
  c: "create children",
  d: "delete children",
  a: "change this list",
};

/** Says who an entry of an ACL is about. */
export function whoWords({ scheme, id }: { readonly scheme: string; readonly id: string }): string {
  if (scheme === "world") return "Anyone";
  // After the colon comes a hash of the password, which tells a reader nothing.
  return nameText(scheme === "digest" ? id.split(":")[0] : `${scheme} ${id}`);
}

/** Says what letters of `cdrwa` let somebody do. */
export function permissionWords(letters: string): string {
  if (letters.length === Object.keys(words).length) return "do everything";
  const allowed = Object.keys(words).flatMap((letter) => (letters.includes(letter) ? [words[letter]] : []));
  return allowed.length === 0 ? "do nothing" : new Intl.ListFormat("en").format(allowed);
}

/** Who changes an ACL. */
export interface Reader {
  /** As `whoAmI` has them: of a digest, the name alone. */
  readonly identities: readonly { readonly scheme: string; readonly id: string }[];
  /** `name:hash` of the page's own login, if the browser can tell. */
  readonly digest: string | null;
}

/** Sentences about others that are shown. */
const linesMax = 20;

const keyOf = ({ id }: ACL): string => `${id.scheme}:${id.id}`;

/**
 * Says who loses what if znodes get another ACL, the reader first. In doubt it names a loss.
 *
 * @param present Each ACL that there is, with the number of its znodes.
 */
export function lostAccess(
  present: Iterable<readonly [acl: readonly ACL[], count: number]>,
  next: readonly ACL[],
  { identities, digest }: Reader,
): string[] {
  const granted = new Map<string, number>();
  for (const entry of next) granted.set(keyOf(entry), (granted.get(keyOf(entry)) ?? 0) | entry.perms);
  const toAll = granted.get("world:anyone") ?? 0;
  const isSuper = identities.some(({ scheme }) => scheme === "super");
  const mayBeMine = ({ id: { scheme, id } }: ACL): boolean =>
    scheme === "world" ||
    identities.some((own) => {
      if (scheme === "auth") return own.scheme !== "ip";
      if (scheme !== own.scheme || id === null) return false;
      return scheme === "ip"
        ? ipProvider.matches(own.id, id)
        : own.id === (scheme === "digest" ? id.split(":")[0] : id);
    });
  const permsOf = (acl: readonly ACL[]): number => acl.reduce((sum, { perms }) => sum | perms, 0);
  const mine = next.filter(mayBeMine);
  const [own, others] = [new Map<string, number>(), new Map<string, number>()];
  for (const [acl, count] of present) {
    const note = (into: Map<string, number>, who: string, lost: number): void => {
      if (permsText(lost) === "") return;
      const line = `${who} the right to ${permissionWords(permsText(lost))}`;
      into.set(line, (into.get(line) ?? 0) + count);
    };
    const mineBefore = acl.filter(mayBeMine);
    // A digest with the reader's name may have the hash of another password.
    const isSure = (entry: ACL): boolean =>
      entry.id.scheme !== "digest" ||
      entry.id.id === digest ||
      (digest === null && mineBefore.some((before) => keyOf(before) === keyOf(entry)));
    const lost = permsOf(mineBefore) & ~permsOf(mine.filter(isSure));
    const mayKeep = (lost & permsOf(mine)) !== 0;
    if (!isSuper)
      note(own, mayKeep ? "Unless the hash is that of your password, you lose" : "You lose", lost);
    for (const entry of acl) {
      const { scheme, id } = entry.id;
      const byLogin = scheme === "digest" && id === digest ? (granted.get("auth:") ?? 0) : 0;
      const who =
        scheme === "world" ? "Anyone without an entry" : whoWords({ scheme: scheme ?? "", id: id ?? "" });
      note(others, `${who} loses`, entry.perms & ~(toAll | byLogin | (granted.get(keyOf(entry)) ?? 0)));
    }
  }
  const lines = [...own, ...others].map(([line, count]) => `${line} at ${counted(count, "znode")}.`);
  if (lines.length <= linesMax) return lines;
  return [
    ...lines.slice(0, linesMax),
    `There are ${counted(lines.length - linesMax, "more loss", "more losses")}.`,
  ];
}
