// @ts-check
// Builds the container image of a release.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canRun, runCommand, UserError } from "../commands.mjs";
import { listImageComponents } from "../sbom.mjs";

/**
 * Returns the Dockerfile's base image, such as `node:24-slim`.
 *
 * @param {string} root
 * @returns {string}
 */
export function readBaseImage(root) {
  const name = /^FROM (node:\d\S*)/m.exec(readFileSync(join(root, "deploy", "Dockerfile"), "utf8"))?.[1];
  if (name === undefined) throw new Error("deploy/Dockerfile has no line FROM node:<version>");
  return name;
}

/**
 * Pulls the base image, so that the release has its current security fixes. Unlike `build --pull`, this lets
 * a machine without access to the registry use its local copy.
 *
 * @param {string} engine
 * @param {string} name
 */
function pullBaseImage(engine, name) {
  try {
    runCommand([engine, "pull", name]);
  } catch (error) {
    if (!(error instanceof UserError) || !canRun(engine, "image", "inspect", name)) throw error;
    process.stderr.write(
      `image: warning: using the local copy of ${name}, which may lack security fixes: ${error.message}\n`,
    );
  }
}

/**
 * Extracts the checked-out commit into `tempDir`, and returns its directory. The build inside the container
 * has no Git repository, and recognizes a release only by the tag that `git archive` records.
 *
 * @param {string} root
 * @param {string} tempDir
 * @returns {string}
 */
function exportSources(root, tempDir) {
  const directory = join(tempDir, "sources");
  mkdirSync(directory);
  const output = `--output=${join(tempDir, "sources.tar")}`;
  runCommand(["git", "-c", "tar.umask=022", "archive", output, "HEAD"], root);
  runCommand(["tar", "-xf", "../sources.tar"], directory);
  return directory;
}

/**
 * Saves the image to `archivePath`, and returns the components that are installed in it.
 *
 * @param {string} root
 * @param {import("./tag.mjs").Release} release
 * @param {string} archivePath
 * @returns {import("../sbom.mjs").Component[]}
 */
export function buildImage(root, { version, buildVersion }, archivePath) {
  const engine = ["podman", "docker"].find((name) => canRun(name, "info"));
  if (engine === undefined)
    throw new UserError("neither podman nor docker is available; install or start one of them");
  pullBaseImage(engine, `docker.io/library/${readBaseImage(root)}`);
  const tag = `docker.io/library/zabra:${version}`;
  const label = `org.opencontainers.image.version=${buildVersion}`;
  const tempDir = mkdtempSync(join(tmpdir(), "zabra-image-"));
  try {
    const shouldExport = buildVersion === version && existsSync(join(root, ".git"));
    const context = shouldExport ? exportSources(root, tempDir) : root;
    runCommand(
      [engine, "build", "--file", "deploy/Dockerfile", "--label", label, "--tag", tag, "."],
      context,
    );
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
  const components = listImageComponents((args) =>
    runCommand([engine, "run", "--rm", "--network=none", "--entrypoint=", tag, ...args]),
  );
  runCommand([engine, "save", "--output", archivePath, tag]);
  return components;
}
