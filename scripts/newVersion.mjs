// `npm version` runs this once package.json has the new version. Commands of the manual and of its checks name files
// such as the package's, and get the new names. The notes below "## Next" become those of the version.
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
