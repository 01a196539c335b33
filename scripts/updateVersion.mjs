// Run by `npm version` after it updates package.json. Replaces the old version in artifact names such as
// zabra-<version>.tgz in all tracked files, and renames the "## Next" changelog section to the new version.
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";

const { npm_old_version: oldVersion, npm_new_version: newVersion } = process.env;
const prefixes = ["zabra-", "zabra_", "zabra:", "<zabra.version>"];
const grepArgs = prefixes.flatMap((prefix) => ["-e", prefix + oldVersion]);
const { stdout } = spawnSync("git", ["grep", "-lIzF", ...grepArgs, "--", ":!CHANGELOG.md"], {
  encoding: "utf8",
});
const files = stdout.split("\0").filter((name) => name !== "");
for (const file of files) {
  const text = readFileSync(file, "utf8");
  writeFileSync(
    file,
    prefixes.reduce((result, prefix) => result.replaceAll(prefix + oldVersion, prefix + newVersion), text),
  );
}
writeFileSync("CHANGELOG.md", readFileSync("CHANGELOG.md", "utf8").replace(/^## Next$/m, `## ${newVersion}`));
execFileSync("git", ["add", "--", "CHANGELOG.md", ...files]);
