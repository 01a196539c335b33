// @ts-check
// Generates CycloneDX software bills of materials for the build and the release artifacts.
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * @typedef {{ name: string, version: string, license?: unknown }} Manifest
 * @typedef {{ type: string, name: string, version: string, purl: string, cpe?: string }} Component
 * @typedef {{ name: string, sha256: string, components: Component[] }} SbomFile
 * @typedef {{ type: "file", name: string, hashes: { alg: string, content: string }[] }} FileComponent
 * @typedef {object} Sbom
 * @property {{ component: Component }} metadata
 * @property {(Component | FileComponent)[]} components
 * @property {{ ref: string, dependsOn: string[] }[]} dependencies
 */

/**
 * @param {Manifest} manifest
 * @returns {Component}
 */
export function toNpmComponent({ name, version, license }) {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${encodeURIComponent(version)}`;
  const licenses = typeof license === "string" ? { licenses: [{ expression: license }] } : {};
  return { type: "library", name, version, purl, ...licenses };
}

/**
 * Includes the CPE, because vulnerability databases identify Node by its CPE and not by a package URL.
 *
 * @param {string} version
 * @returns {Component}
 */
export function toNodeComponent(version) {
  const cpe = `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*`;
  return { type: "application", name: "node", version, purl: `pkg:generic/node@${version}`, cpe };
}

/**
 * Returns the components for the bundled packages listed in dist/licences.txt.
 *
 * @param {string} root
 * @returns {Component[]}
 */
export function listBundledComponents(root) {
  const text = readFileSync(join(root, "dist", "licences.txt"), "utf8");
  const headers = [...text.matchAll(/(?:packages\.|\n---)\n\n(\S+) (\S+) \((.*)\)$/gm)];
  if (headers.length === 0) throw new Error("dist/licences.txt lists no packages");
  return headers.map(([, name, version, license]) => toNpmComponent({ name, version, license }));
}

/**
 * Returns the components installed in the container image: Node, Debian packages and npm packages.
 *
 * @param {(args: string[]) => string} runInImage Runs a command in the image and returns its output.
 * @returns {Component[]}
 */
export function listImageComponents(runInImage) {
  /** @param {...string} args */
  const readLines = (...args) => runInImage(args).trim().split("\n");
  // Debian's advisories apply to a source package in one release of the distribution.
  const [distro] = readLines("sh", "-c", '. /etc/os-release && echo "$ID-$VERSION_ID"');
  const format = "--showformat=${Package} ${Version} ${Architecture} ${source:Package}\n";
  const debianComponents = readLines("dpkg-query", "--show", format).map((line) => {
    const [name, version, arch, upstream] = line.split(" ");
    const qualifiers = new URLSearchParams({ arch, distro, upstream }).toString();
    const purl = `pkg:deb/debian/${name}@${encodeURIComponent(version)}?${qualifiers}`;
    return { type: "library", name, version, purl };
  });
  const script = `for (const file of process.argv.slice(1)) {
    const { name, version, license } = require(file);
    if (name && version) console.log(JSON.stringify({ name, version, license }));
  }`;
  const findArgs = [
    "/usr/local/lib",
    "/opt",
    "/zabra",
    "-name",
    "package.json",
    "-exec",
    "node",
    "-e",
    script,
    "{}",
    "+",
  ];
  const npmComponents = readLines("find", ...findArgs).flatMap((line) =>
    line === "" ? [] : toNpmComponent(JSON.parse(line)),
  );
  return [
    toNodeComponent(readLines("node", "-p", "process.versions.node")[0]),
    ...debianComponents,
    ...npmComponents,
  ];
}

/** @param {Manifest} manifest */
function toRootComponent(manifest) {
  return { ...toNpmComponent(manifest), type: "application", "bom-ref": manifest.name };
}

/**
 * Builds the SBOM that is installed with the program. It has no timestamp or serial number, so that the build
 * stays reproducible.
 *
 * @param {Manifest} manifest
 * @param {readonly Component[]} components
 */
export function buildInstalledSbom(manifest, components) {
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: toRootComponent(manifest) },
    components: components.map((component) => ({ "bom-ref": component.purl, ...component })),
    dependencies: [{ ref: manifest.name, dependsOn: components.map(({ purl }) => purl) }],
  };
}

/**
 * Builds the SBOM of release artifacts. Each entry in `files` becomes a file component, with its `components`
 * listed as dependencies.
 *
 * @param {Manifest} manifest
 * @param {readonly SbomFile[]} files
 */
export function buildSbom(manifest, files) {
  const componentByPurl = new Map(
    files.flatMap(({ components }) => components.map((component) => [component.purl, component])),
  );
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: {
      timestamp: new Date().toISOString(),
      component: toRootComponent(manifest),
    },
    components: [
      ...files.map(({ name, sha256 }) => ({
        type: "file",
        "bom-ref": name,
        name,
        hashes: [{ alg: "SHA-256", content: sha256 }],
      })),
      ...Array.from(componentByPurl.values(), (component) => ({ "bom-ref": component.purl, ...component })),
    ],
    dependencies: [
      { ref: manifest.name, dependsOn: files.map(({ name }) => name) },
      ...files.map(({ name, components }) => ({
        ref: name,
        dependsOn: [...new Set(components.map(({ purl }) => purl))],
      })),
    ],
  };
}

/**
 * Returns the `files` that `buildSbom` was given.
 *
 * @param {Sbom} sbom
 * @returns {SbomFile[]}
 */
export function listSbomFiles({ components, dependencies }) {
  const packages = components.filter((component) => "purl" in component);
  return components
    .filter((component) => "hashes" in component)
    .map(({ name, hashes }) => {
      const purls = new Set(dependencies.find(({ ref }) => ref === name)?.dependsOn);
      return { name, sha256: hashes[0].content, components: packages.filter(({ purl }) => purls.has(purl)) };
    });
}

/**
 * @param {string} path
 * @param {object} sbom
 */
export function writeSbom(path, sbom) {
  writeFileSync(path, `${JSON.stringify(sbom, null, 2)}\n`);
}
