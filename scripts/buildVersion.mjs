// @ts-check
// Determines whether the sources are a release or a development build, and the version that the build
// reports.
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * @typedef {object} Revision
 * @property {string | null} commit Null if the sources did not come from Git.
 * @property {string[]} tags The tags of that commit.
 * @property {boolean} isModified Whether a tracked file differs from the commit.
 */

/**
 * Returns null if `root` is not the top of a Git checkout, or if Git is not installed.
 *
 * @param {string} root
 * @returns {Revision | null}
 */
function readCheckoutRevision(root) {
  // Without this check, Git would describe an enclosing repository.
  if (!existsSync(join(root, ".git"))) return null;
  const [commit, tags, changes] = [
    ["rev-parse", "HEAD"],
    ["tag", "--points-at", "HEAD", "--no-column"],
    ["--no-optional-locks", "status", "--porcelain", "--untracked-files=no"],
  ].map((args) => {
    const { status, stdout } = spawnSync("git", args, { cwd: root, encoding: "utf8" });
    return status === 0 ? stdout.trim() : null;
  });
  if (commit === null || tags === null) return null;
  return { commit, tags: tags.split("\n").filter(Boolean), isModified: changes !== "" };
}

/**
 * Reads the commit and the ref names that `git archive` substitutes in src/gitArchive.txt.
 *
 * @param {string} root
 * @returns {Revision}
 */
function readArchiveRevision(root) {
  const [commit, refs] = readFileSync(join(root, "src", "gitArchive.txt"), "utf8").split("\n");
  if (!/^[0-9a-f]+$/.test(commit)) return { commit: null, tags: [], isModified: false };
  const tags = refs.split(", ").flatMap((ref) => /^tag: (.+)/.exec(ref)?.[1] ?? []);
  return { commit, tags, isModified: false };
}

/**
 * @param {string} root
 * @returns {Revision}
 */
export function readRevision(root) {
  return readCheckoutRevision(root) ?? readArchiveRevision(root);
}

/**
 * Returns `version` for the unmodified sources of the tag `v<version>`. For other sources, appends SemVer
 * build metadata, as in `1.2.3+dev.0a1b2c3d.dirty`.
 *
 * @param {string} version
 * @param {Revision} revision
 * @returns {string}
 */
export function formatBuildVersion(version, { commit, tags, isModified }) {
  if (tags.includes(`v${version}`) && !isModified) return version;
  return `${version}+dev${commit === null ? "" : `.${commit.slice(0, 8)}`}${isModified ? ".dirty" : ""}`;
}
