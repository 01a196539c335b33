// `npm version` runs this after updating package.json. It updates the versioned file names, such as the
// package tarball's, in the commands of the manual and its checks. It also turns the "## Next" changelog
// section into the section for the new version.
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";

const { npm_old_version: before, npm_new_version: after } = process.env;
const starts = ["zabra-", "zabra_", "zabra:"];
const patterns = starts.flatMap((start) => ["-e", start + before]);
const { stdout } = spawnSync("git", ["grep", "-lIzF", ...patterns, "--", ":!CHANGELOG.md"], {
  encoding: "utf8",
});
const files = stdout.split("\0").filter((name) => name !== "");
for (const file of files) {
  const text = readFileSync(file, "utf8");
  writeFileSync(
    file,
    starts.reduce((changed, start) => changed.replaceAll(start + before, start + after), text),
  );
}
writeFileSync("CHANGELOG.md", readFileSync("CHANGELOG.md", "utf8").replace(/^## Next$/m, `## ${after}`));
execFileSync("git", ["add", "--", "CHANGELOG.md", ...files]);
