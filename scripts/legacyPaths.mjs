// Restores the paths of earlier releases, because users' scripts still depend on them. Git ignores the results.
// The deployment files and test helpers are copied, because an npm package cannot contain links.
import { cpSync, existsSync, lstatSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** Maps each current path to the path in earlier releases. */
const legacyPaths = {
  deploy: "docs/deploy",
  "deploy/monitoring/alerts.yml": "docs/monitoring/alerts.yml",
  "deploy/monitoring/dashboard.json": "docs/monitoring/dashboard.json",
  "deploy/monitoring/prometheus.yml": "docs/monitoring/prometheus.yml",
  "integrations/client-bugs": "docs/testing/bugs",
  "integrations/go/zabraserver.go": "docs/testing/zabraserver.go",
  "integrations/java/ZabraServer.java": "docs/testing/ZabraServer.java",
  "integrations/python/zabra_server.py": "docs/testing/zabra_server.py",
};

/**
 * Copies the files to their legacy paths. Does nothing in the container image build, which has no docs/
 * directory.
 */
export function copyToLegacyPaths(root) {
  if (!existsSync(join(root, "docs"))) return;
  const filter = (source) => source !== join(root, "deploy", "monitoring");
  for (const [currentPath, legacyPath] of Object.entries(legacyPaths)) {
    rmSync(join(root, legacyPath), { recursive: true, force: true });
    cpSync(join(root, currentPath), join(root, legacyPath), { recursive: true, filter });
  }
  // The copied chart README is already inside docs/, so remove "docs/" from its relative links.
  const chartReadme = join(root, "docs", "deploy", "chart", "README.md");
  writeFileSync(chartReadme, readFileSync(chartReadme, "utf8").replaceAll("](../../docs/", "](../../"));
}

/**
 * Links `path` to `target`. A failure is only a warning, because the program does not need the link. For
 * example, Git leaves a moved directory behind if it has untracked files.
 */
function link(target, path) {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true) return;
  try {
    symlinkSync(relative(dirname(path), target), path);
  } catch (error) {
    const reason = error.code === "EEXIST" ? "it exists; remove it and build again" : error.message;
    process.stderr.write(`cannot link ${path} to its new location, ${target}: ${reason}\n`);
  }
}

/**
 * Links the tours of the Java and Python clients from their legacy paths. Does nothing on Windows, which cannot
 * run their launchers and requires a privilege to create links.
 */
export function linkLegacyChecks(root) {
  const dir = join(root, "compat");
  if (!existsSync(dir) || process.platform === "win32") return;
  for (const name of ["java", "python"]) link(join(dir, "clients", name), join(dir, name));
}
