// @ts-check
// Creates a draft GitHub release for the tag in GITHUB_REF_NAME, and attaches the files in dist/release.
// The GitHub CLI takes the repository from GH_REPO and the credentials from GH_TOKEN.
import { join } from "node:path";
import { runCommand, runMain } from "../commands.mjs";
import { verifyChecksums } from "./checksums.mjs";
import { describeWorkflowRelease } from "./tag.mjs";

await runMain(() => {
  const { version } = describeWorkflowRelease(process.cwd());
  const releaseDir = join("dist", "release");
  const names = [...verifyChecksums(releaseDir), "SHA256SUMS"];
  const options = [
    "--draft",
    "--verify-tag",
    `--prerelease=${version.includes("-")}`,
    `--title=Zabra ${version}`,
    `--notes-file=${join(releaseDir, "NOTES.md")}`,
  ];
  const paths = names.map((name) => join(releaseDir, name));
  const url = runCommand(["gh", "release", "create", `v${version}`, ...options, ...paths]).trim();
  process.stdout.write(`Attached ${names.length} files. Review and publish the draft: ${url}\n`);
});
