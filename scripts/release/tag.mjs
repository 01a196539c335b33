// @ts-check
// The rules that a release tag must satisfy, and the release notes.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { formatBuildVersion, readRevision } from "../buildVersion.mjs";
import { UserError } from "../commands.mjs";

/**
 * @typedef {object} Release
 * @property {string} version The version in package.json, which is part of the file names.
 * @property {string} buildVersion The version that the artifacts report. Equals `version` in a release.
 * @property {string} notes
 */

/**
 * Returns the text below the heading `## <title>` in CHANGELOG.md, or "" if there is none.
 *
 * @param {string} root
 * @param {string} title
 * @returns {string}
 */
function readChangelogSection(root, title) {
  return readFileSync(join(root, "CHANGELOG.md"), "utf8")
    .split(/^## /m)
    .flatMap((section) => {
      const [heading, ...lines] = section.split(/\r?\n/);
      return heading.trim() === title ? lines : [];
    })
    .join("\n")
    .trim();
}

/**
 * Describes the release that the sources in `root` produce. Unmodified sources with a version tag are a
 * release, and this function throws unless the tag, package.json and the changelog agree. Other sources are a
 * development build, which is an error if `requiredTag` is given.
 *
 * @param {string} root
 * @param {string} [requiredTag]
 * @returns {Release}
 */
export function describeRelease(root, requiredTag) {
  /** @type {{ version: string }} */
  const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const revision = readRevision(root);
  const buildVersion = formatBuildVersion(version, revision);
  const isRelease = buildVersion === version;
  const unreleasedChanges = readChangelogSection(root, "Next");
  const changes = readChangelogSection(root, version);
  const versionTags = revision.isModified ? [] : revision.tags.filter((name) => /^v\d/.test(name));
  const tag = requiredTag ?? (isRelease ? `v${version}` : versionTags.at(0));
  if (tag === undefined) {
    const intro = "This is a development build, not a release.";
    return {
      version,
      buildVersion,
      notes: `# Zabra ${buildVersion}\n\n${intro}\n\n${unreleasedChanges || changes}\n`,
    };
  }
  if (tag !== `v${version}`)
    throw new UserError(
      `the tag ${JSON.stringify(tag)} does not match the version ${version} in package.json; ` +
        "delete the tag, and create it with npm version",
    );
  if (!revision.tags.includes(tag))
    throw new UserError(`the tag ${tag} is not checked out; run git checkout ${tag}`);
  if (!isRelease)
    throw new UserError(`the checkout differs from the tag ${tag}; undo the changes that git status lists`);
  if (changes === "")
    throw new UserError(
      `CHANGELOG.md has no text below "## ${version}"; describe the user-visible changes there`,
    );
  if (unreleasedChanges !== "")
    throw new UserError(
      `CHANGELOG.md still lists changes below "## Next", although ${tag} contains them; ` +
        "delete the tag, and create it with npm version",
    );
  return { version, buildVersion, notes: `# Zabra ${version}\n\n${changes}\n` };
}

/**
 * Describes the release for the tag in GITHUB_REF_NAME. The workflow's scripts read the tag from the
 * environment, so that no shell interprets it.
 *
 * @param {string} root
 * @returns {Release}
 */
export function describeWorkflowRelease(root) {
  const tag = process.env["GITHUB_REF_NAME"];
  if (!tag) throw new UserError("GITHUB_REF_NAME is not set; set it to the release tag, such as v1.2.3");
  return describeRelease(root, tag);
}
