import { matchesStoredAcl } from "../../../client/subtree/storedAcl.ts";
import { Perms } from "../../../../protocol/flags.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { AclEntry } from "../../../client/browser/browserClient.ts";
import type { Change } from "../../../client/subtree/diff.ts";
import { formatAclEntry, parseAclEntry } from "../../../client/subtree/jsonLinesFormat.ts";
import { type Znode } from "../../../client/subtree/znodeSource.ts";
import { isSameAcl } from "../../../core/auth/aclFormat.ts";
import { toBase64 } from "../../../core/auth/hashFunctions.ts";
import { formatCount, formatPath } from "../format.ts";
import { currentCredentials } from "../session.ts";
import { describeLostAccess } from "./aclSafety.ts";
import { ConflictGuard } from "./conflictGuard.ts";
import { Checkbox, type BulkOperation } from "./dialog.tsx";
import { formatPathList, formatResult, truncateList, type ReportLine } from "./report.ts";
import { readZnodes } from "./scanSubtrees.ts";
import { isSystemPath } from "./selection.ts";
import { hasChroot, type BulkTask } from "./task.ts";
import { planChanges } from "./writeSteps.ts";

/**
 * Replaces the ACL of a znode, optionally recursively. `displayedAcl` is the ACL that the console currently
 * displays.
 */
export function createAclOperation(path: string, displayedAcl: readonly AclEntry[]): BulkOperation {
  const initialText = displayedAcl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join("\n");
  return {
    title: `Edit the ACL of ${formatPath(path)}`,
    previewLabel: "Preview",
    isDestructive: true,
    fields: (
      <>
        <label>
          Entries, one per line
          <textarea
            name="acl"
            rows={4}
            class="mono"
            autocomplete="off"
            spellcheck={false}
            defaultValue={initialText}
          />
        </label>
        <p class="faint">
          Examples: <code>world:anyone:r</code>, <code>ip:10.0.0.0/8:rw</code>,{" "}
          <code>digest:bob:HASH:cdrwa</code>, or <code>auth::cdrwa</code> for the logged-in user. Permissions:
          create, delete, read, write, admin.
        </p>
        <Checkbox name="below" label="Apply recursively" />
      </>
    ),
    async plan(formData, task) {
      const acl = parseAcl(String(formData.get("acl")), initialText);
      const isRecursive = formData.has("below");
      const scan = (scanTask: BulkTask) => scanAcls(scanTask, path, acl, isRecursive);
      const { znodes, mismatchedZnodes, unreadable, reserved } = await scan(task);
      const lines = formatPathList(
        "Will skip # that you cannot read, including any children",
        unreadable,
        "warning",
      );
      lines.push(...formatPathList("Will skip # reserved for the server", reserved));
      const currentAcl = znodes.get(path)?.acl ?? acl;
      const entries = currentAcl.map(formatAclEntry);
      if (entries.join("\n") !== initialText && !isSameAcl(currentAcl, acl))
        lines.push({
          text: "The ACL has changed since it was displayed. It is now:",
          items: entries.map(formatPath),
          tone: "warning",
        });
      if (mismatchedZnodes.size === 0) return { lines: [...lines, { text: "No changes are needed." }] };
      const changes = Array.from(mismatchedZnodes, ([znodePath, { aversion }]): Change => {
        return { kind: "acl", path: znodePath, acl, version: aversion };
      });
      // Tolerate concurrent deletes, such as of a lock node, because aborting would leave the rest of the
      // subtree unprotected. The final scan reports recreated znodes.
      const guard = new ConflictGuard(mismatchedZnodes, { missing: isRecursive, recreated: isRecursive });
      // Change children first, because a parent's new ACL could block access to them.
      const plan = await planChanges(task, changes.reverse(), guard);
      return {
        lines: [
          ...plan.lines,
          ...lines,
          ...(await describeRevokedPermissions(task, mismatchedZnodes.values(), acl)),
        ],
        steps: plan.steps,
        actionLabel: `Change ${formatCount(changes.length, "ACL")}`,
        async finish(finishTask) {
          const rescanResult = await scan(finishTask);
          // The server expands `auth` entries, so compare them with the session's identities.
          const identities = await finishTask.getIdentities();
          const missedPaths = [...rescanResult.mismatchedZnodes]
            .filter(([, znode]) => !matchesStoredAcl(znode.acl, acl, identities))
            .map(([znodePath]) => znodePath);
          return formatResult(`Changed ${formatCount(changes.length - guard.skippedPaths.size, "ACL")}.`, [
            ...formatPathList(
              "The new ACL is missing on # created or changed after the preview.",
              missedPaths,
              "bad",
            ),
            ...formatPathList("Could not verify # (no read permission)", rescanResult.unreadable, "warning"),
          ]).concat(
            formatPathList("Skipped # (deleted after the preview)", [...guard.skippedPaths]),
            formatPathList("Skipped # reserved for the server", rescanResult.reserved),
          );
        },
      };
    },
  };
}

/** Reads the ACLs and finds the znodes whose ACL differs from `acl`. */
async function scanAcls(task: BulkTask, root: string, acl: readonly ACL[], isRecursive: boolean) {
  const unreadablePaths: string[] = [];
  const reservedPaths: string[] = [];
  const getChildNames = () => (isRecursive ? null : []);
  const znodes = await readZnodes(task, [root], {
    depth: "acl",
    unreadable: unreadablePaths,
    reserved: reservedPaths,
    getChildNames,
  });
  // When recursing from the root, skip the znodes reserved by the server.
  const mismatchedZnodes: typeof znodes.byPath = new Map();
  for (const [path, znode] of znodes.byPath)
    if (root === "/" && path !== root && isSystemPath(path) && !hasChroot()) reservedPaths.push(path);
    else if (!isSameAcl(znode.acl, acl)) mismatchedZnodes.set(path, znode);
  return { znodes, unreadable: unreadablePaths, reserved: reservedPaths.sort(), mismatchedZnodes };
}

/** Parses the ACL entries from the form. Throws an Error that identifies the invalid line. */
function parseAcl(text: string, initialText: string): ACL[] {
  const existingEntries = new Set(initialText.split("\n"));
  const acl = text.split("\n").flatMap((rawLine, i) => {
    const line = rawLine.trim();
    if (line === "") return [];
    const entry = parseAclEntry(line);
    if (entry === null)
      throw new Error(`Line ${i + 1}: expected scheme:id:permissions, such as world:anyone:r`);
    const { scheme, id } = entry.id;
    // Reject a plaintext password in place of the hash. It would lock the user out and be exposed in the ACL.
    if (scheme === "digest" && !/^[^:]*:[\w+/]{22,}={0,2}$/.test(id ?? "") && !existingEntries.has(line))
      throw new Error(
        `Line ${i + 1}: the digest scheme requires a hash, not a plaintext password. Log in and use ` +
          "auth::cdrwa instead",
      );
    return entry;
  });
  if (acl.length === 0)
    throw new Error(
      "An ACL needs at least one entry. To deny all access, use “world:anyone:” with no permissions",
    );
  // Remove duplicates, as the server does.
  return [...new Map(acl.map((entry) => [formatAclEntry(entry), entry])).values()];
}

async function describeRevokedPermissions(
  task: BulkTask,
  znodes: Iterable<Znode>,
  acl: readonly ACL[],
): Promise<ReportLine[]> {
  const countsByAcl = new Map<string, [readonly ACL[], number]>();
  function* countAcls(): Generator<undefined> {
    for (const { acl: currentAcl } of znodes) {
      const key = currentAcl.map(formatAclEntry).join("\n");
      countsByAcl.set(key, [currentAcl, (countsByAcl.get(key)?.[1] ?? 0) + 1]);
      yield;
    }
  }
  await task.collect(countAcls());
  const warnings = describeLostAccess(countsByAcl.values(), acl, {
    identities: await task.getIdentities(),
    digest: await computeUserDigest(),
  });
  if (acl.every(({ perms }) => (perms & Perms.ADMIN) === 0))
    warnings.unshift("No entry grants the admin permission, so only a superuser can undo this change.");
  if (warnings.length === 0) return [{ text: "No permissions are revoked." }];
  return [
    {
      text: "The following permissions will be revoked:",
      items: truncateList(warnings, 20),
      tone: "warning",
    },
  ];
}

/**
 * Computes the digest ID of the current login with the server's default algorithm. Returns null outside a
 * secure context, where browsers do not provide Web Crypto.
 */
async function computeUserDigest(): Promise<string | null> {
  if (currentCredentials.value === null || !isSecureContext) return null;
  const { name, password } = currentCredentials.value;
  const hash = await crypto.subtle.digest("SHA-1", new TextEncoder().encode(`${name}:${password}`));
  return `${name}:${toBase64(new Uint8Array(hash))}`;
}
