import { Perms } from "../../../protocol/flags.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import type { AclEntry } from "../../client/browser/browserClient.ts";
import { aclEntryIn, aclEntryText } from "../../core/changes/lineForm.ts";
import type { Change } from "../../core/changes/treeChanges.ts";
import { isSameAcl } from "../../core/changes/znodeWalk.ts";
import { nameText } from "../nameText.ts";
import { login } from "../pageSession.ts";
import { counted } from "../timeWords.ts";
import { textIn, Tick, type Chore, type Plan } from "./choreDialog.tsx";
import { changeLines, pathWords } from "./choreWords.ts";
import { lostAccess } from "./lostAccess.ts";
import { isFixed } from "./marks.ts";
import { readZnodes, type ZnodeMap } from "./readZnodes.ts";
import { pageCodec } from "./transferChores.tsx";
import type { Work } from "./work.ts";
import { stepsOf } from "./writeSteps.ts";

/** Replaces the ACL of a znode, or also of all below it. `shown` is the one that the page shows. */
export function aclChore(path: string, shown: readonly AclEntry[]): Chore {
  const before = shown.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join("\n");
  return {
    title: `Access to ${nameText(path)}`,
    look: "Preview",
    isDangerous: true,
    fields: (
      <>
        <label>
          Entries, one a line
          <textarea name="acl" rows={4} class="mono" spellcheck={false} defaultValue={before} />
        </label>
        <p class="faint">
          Such as <code>world:anyone:r</code>, <code>ip:10.0.0.0/8:rw</code>,{" "}
          <code>digest:bob:HASH:cdrwa</code>, or <code>auth::cdrwa</code> for your login. The letters: create
          and delete children, read, write, and change this list.
        </p>
        <Tick name="below" words="Also for all below it" />
      </>
    ),
    async plan(form, work) {
      const acl = aclIn(textIn(form, "acl"), before);
      const closed: string[] = [];
      const reach = form.has("below") ? { closed } : { names: () => [] };
      const read = await readZnodes(work, [path], { depth: "acl", ...reach });
      const plan = await planOf(work, read, acl, path);
      const now = read.at(path)?.acl ?? acl;
      const warnings = [...(plan.warnings ?? [])];
      if (now.map(aclEntryText).join("\n") !== before && !isSameAcl(now, acl))
        warnings.unshift(
          `The ACL has changed since this form was opened. It is ${nameText(now.map(aclEntryText).join(", "))}`,
        );
      if (closed.length > 0)
        warnings.push(`Closed to this session, and left with all below: ${pathWords(closed)}`);
      return { ...plan, warnings };
    },
  };
}

/** Reads the entries of the form. Throws an Error that names the wrong line. */
function aclIn(text: string, before: string): ACL[] {
  const known = new Set(before.split("\n"));
  const acl = text.split("\n").flatMap((written, i) => {
    const line = written.trim();
    if (line === "") return [];
    const entry = aclEntryIn(line);
    if (entry === null) throw new Error(`Line ${i + 1}: write scheme:id:letters, as in world:anyone:r`);
    const { scheme, id } = entry.id;
    // A password in place of its hash would lock its user out, and stand in the ACL.
    if (scheme === "digest" && !/^[^:]*:[\w+/]{22,}={0,2}$/.test(id ?? "") && !known.has(line))
      throw new Error(
        `Line ${i + 1}: a digest has the hash of name:password. Log in so, and write auth::cdrwa`,
      );
    return entry;
  });
  if (acl.length === 0) throw new Error("An ACL needs an entry. world:anyone: lets nobody do anything");
  return acl;
}

async function planOf(work: Work, read: ZnodeMap, acl: readonly ACL[], root: string): Promise<Plan> {
  const changes: Change[] = [];
  const present = new Map<string, [readonly ACL[], number]>();
  function* compare(): Generator<undefined> {
    for (const [path, { acl: now, aversion }] of read.all) {
      // What is below the root leaves out the server's own znodes.
      if (isSameAcl(now, acl) || (root === "/" && path !== root && isFixed(path))) continue;
      changes.push({ kind: "acl", path, acl, version: aversion });
      const key = now.map(aclEntryText).join("\n");
      present.set(key, [now, (present.get(key)?.[1] ?? 0) + 1]);
      yield;
    }
  }
  await work.gather(compare());
  if (changes.length === 0) return { lines: ["There is nothing to change."] };
  const reader = { identities: await work.identities(), digest: await ownDigest() };
  const losses = lostAccess(present.values(), acl, reader);
  const isLocked = acl.every(({ perms }) => (perms & Perms.ADMIN) === 0);
  return {
    lines: [...changeLines(changes), ...(losses.length === 0 ? ["Nobody loses access."] : [])],
    warnings: isLocked
      ? [...losses, "No entry has the letter a, so only a super user can undo this."]
      : losses,
    // Children come first, so that the way to what is left stays open.
    steps: await stepsOf(work, changes.toReversed()),
    action: `Change ${counted(changes.length, "ACL")}`,
  };
}

/** Returns the id of the page's login as servers make it by default. Browsers hash only on secure pages. */
async function ownDigest(): Promise<string | null> {
  if (login.value === null || !isSecureContext) return null;
  const { name, password } = login.value;
  const hash = await crypto.subtle.digest("SHA-1", new TextEncoder().encode(`${name}:${password}`));
  return `${name}:${pageCodec.toBase64(new Uint8Array(hash))}`;
}
