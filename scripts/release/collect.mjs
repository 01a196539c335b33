// @ts-check
// Combines the output of the workflow's build jobs, one directory per platform in dist/platforms, into
// dist/release. Adds an SBOM for each artifact that contains third-party code, so that a scanner does not
// attribute the image's packages to an executable.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { runMain, UserError } from "../commands.mjs";
import { buildSbom, listSbomFiles, writeSbom } from "../sbom.mjs";
import { verifyChecksums, writeChecksums } from "./checksums.mjs";
import { describeWorkflowRelease } from "./tag.mjs";

const inputDir = join("dist", "platforms");
const releaseDir = join("dist", "release");

/**
 * Verifies the output of one job, and copies its artifacts.
 *
 * @param {string} platform
 * @param {string} version
 * @returns {import("../sbom.mjs").SbomFile[]}
 */
function collectPlatform(platform, version) {
  const directory = join(inputDir, platform);
  const names = verifyChecksums(directory);
  /** @type {import("../sbom.mjs").Sbom} */
  const sbom = JSON.parse(readFileSync(join(directory, "sbom.cdx.json"), "utf8"));
  const builtVersion = sbom.metadata.component.version;
  if (builtVersion !== version)
    throw new UserError(
      `${directory} contains version ${builtVersion}, not ${version}; build it from the unmodified tag`,
    );
  return listSbomFiles(sbom).map((file) => {
    if (!names.includes(file.name))
      throw new UserError(`${directory}: SHA256SUMS does not list ${file.name}; build the release again`);
    // The licenses depend on the Node version, which can differ between platforms.
    const name = file.name === "licences.txt" ? `licences-${platform}.txt` : file.name;
    if (existsSync(join(releaseDir, name)))
      throw new UserError(`${name} was built by ${platform} and by another job; build it in one job only`);
    copyFileSync(join(directory, file.name), join(releaseDir, name));
    return { ...file, name };
  });
}

await runMain(() => {
  const { version, notes } = describeWorkflowRelease(process.cwd());
  const platforms = existsSync(inputDir) ? readdirSync(inputDir) : [];
  if (platforms.length === 0)
    throw new UserError(`${inputDir} is empty; copy each platform's dist/release to ${inputDir}/<platform>`);
  rmSync(releaseDir, { recursive: true, force: true });
  mkdirSync(releaseDir);
  const files = platforms.flatMap((platform) => collectPlatform(platform, version));
  const manifest = JSON.parse(readFileSync("package.json", "utf8"));
  for (const file of files.filter(({ components }) => components.length > 0))
    writeSbom(join(releaseDir, `${file.name}.cdx.json`), buildSbom(manifest, [file]));
  writeSbom(join(releaseDir, "sbom.cdx.json"), buildSbom(manifest, files));
  writeFileSync(join(releaseDir, "NOTES.md"), notes);
  writeChecksums(releaseDir, readdirSync(releaseDir).toSorted());
  process.stdout.write(`${releaseDir} contains ${files.length} artifacts from ${platforms.join(", ")}.\n`);
});
