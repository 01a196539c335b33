// Generates a CycloneDX software bill of materials for the release artifacts.
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";

/** Returns the component for an npm package. */
export function npmComponent({ name, version, license }) {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  const licenses = typeof license === "string" ? { licenses: [{ expression: license }] } : {};
  return { type: "library", name, version, purl, ...licenses };
}

export function nodeComponent(version) {
  return { type: "platform", name: "node", version, purl: `pkg:generic/node@${version}` };
}

/** Returns the components for the bundled packages, as listed by the build. */
export function bundledComponents(root) {
  const text = readFileSync(join(root, "dist", "licences.txt"), "utf8");
  const heads = [...text.matchAll(/(?:packages\.|\n---)\n\n(\S+) (\S+) \((.*)\)$/gm)];
  if (heads.length === 0) throw new Error("dist/licences.txt names no package");
  return heads.map(([, name, version, license]) => npmComponent({ name, version, license }));
}

/**
 * Returns the components that an image gets from its base image and from Debian. `inImage` runs a command in
 * the image and returns its output.
 */
export function imageComponents(inImage) {
  const lines = (...words) => inImage(words).trim().split("\n");
  const format = "--showformat=${Package} ${Version} ${Architecture}\n";
  const ofDebian = lines("dpkg-query", "--show", format).map((line) => {
    const [name, version, arch] = line.split(" ");
    const purl = `pkg:deb/debian/${name}@${encodeURIComponent(version)}?arch=${arch}`;
    return { type: "library", name, version, purl };
  });
  const script = `for (const file of process.argv.slice(1)) {
    const { name, version, license } = require(file);
    if (name && version) console.log(JSON.stringify({ name, version, license }));
  }`;
  const manifests = [
    "/usr/local/lib",
    "/opt",
    "-name",
    "package.json",
    "-exec",
    "node",
    "-e",
    script,
    "{}",
    "+",
  ];
  const ofNpm = lines("find", ...manifests).flatMap((line) =>
    line === "" ? [] : npmComponent(JSON.parse(line)),
  );
  return [nodeComponent(lines("node", "-p", "process.versions.node")[0]), ...ofDebian, ...ofNpm];
}

/**
 * Builds the SBOM. Each entry of `files` is `{ name, sha256, holds }` and becomes a component that depends on
 * the components in `holds`.
 */
export function sbomOf(manifest, files) {
  const held = new Map(files.flatMap(({ holds }) => holds.map((one) => [one.purl, one])));
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    serialNumber: `urn:uuid:${randomUUID()}`,
    version: 1,
    metadata: {
      timestamp: new Date().toISOString(),
      component: { ...npmComponent(manifest), type: "application", "bom-ref": manifest.name },
    },
    components: [
      ...files.map(({ name, sha256 }) => ({
        type: "file",
        "bom-ref": name,
        name,
        hashes: [{ alg: "SHA-256", content: sha256 }],
      })),
      ...Array.from(held.values(), (one) => ({ "bom-ref": one.purl, ...one })),
    ],
    dependencies: [
      { ref: manifest.name, dependsOn: files.map(({ name }) => name) },
      ...files.map(({ name, holds }) => ({
        ref: name,
        dependsOn: [...new Set(holds.map(({ purl }) => purl))],
      })),
    ],
  };
}
