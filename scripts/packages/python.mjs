// Builds the Python wheel, which contains the executable and the pytest helper.
import { createHash } from "node:crypto";
import { join } from "node:path";
import { readSource } from "./sources.mjs";
import { writeZip } from "./zip.mjs";

/** Maps each module of the wheel to its source in integrations/python. */
const pythonModules = {
  "zabra/__init__.py": "wheel/zabra/__init__.py",
  "zabra/__main__.py": "wheel/zabra/__main__.py",
  "zabra/pytest_plugin.py": "wheel/zabra/pytest_plugin.py",
  "zabra/testing.py": "zabra_server.py",
};

const entryPoints = `[console_scripts]
zabra = zabra.__main__:main

[pytest11]
zabra = zabra.pytest_plugin
`;

/**
 * Converts an npm version to the format of PEP 440: 1.2.0-rc.1 becomes 1.2.0rc1.
 * @param {string} version
 */
export function toPythonVersion(version) {
  const match = /^(\d+\.\d+\.\d+)(?:-(?:(alpha|beta|rc)\.?)?(\d+))?$/.exec(version);
  if (match === null)
    throw new Error(`version ${version} is not valid for a wheel; use a version such as 1.2.0 or 1.2.0-rc.1`);
  const [, release, phase, number] = match;
  if (number === undefined) return release;
  return `${release}${{ alpha: "a", beta: "b", rc: "rc" }[phase] ?? ".dev"}${number}`;
}

/** @param {string} version @param {readonly string[]} licenseNames */
const formatMetadata = (version, licenseNames) => `Metadata-Version: 2.4
Name: zabra
Version: ${version}
Summary: A ZooKeeper-compatible server, with pytest fixtures and fault injection
License: Apache-2.0
${licenseNames.map((name) => `License-File: ${name}`).join("\n")}
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Requires-Python: >=3.8
Description-Content-Type: text/plain

Provides the zabra command, the pytest fixtures zookeeper and space, and the module zabra.testing.
`;

/** @param {import("./zip.mjs").Entry} entry */
const formatRecord = ({ name, data }) =>
  `${name},sha256=${createHash("sha256").update(data).digest("base64url")},${Buffer.byteLength(data)}\n`;

/** @param {import("./platformContents.mjs").PlatformContents} contents @param {string} outputDirectory */
export function buildWheel({ executable, platformTag, licenses, version }, outputDirectory) {
  const pythonVersion = toPythonVersion(version);
  const tag = `py3-none-${platformTag}`;
  const info = `zabra-${pythonVersion}.dist-info`;
  const licenseNames = licenses.map(({ name }) => name);
  const entries = [
    ...Object.entries(pythonModules).map(([name, source]) => ({
      name,
      data: readSource(`integrations/python/${source}`),
    })),
    { name: "zabra/py.typed", data: "" },
    { ...executable, name: `zabra/bin/${executable.name}` },
    ...licenses.map(({ name, data }) => ({ name: `${info}/licenses/${name}`, data })),
    { name: `${info}/METADATA`, data: formatMetadata(pythonVersion, licenseNames) },
    {
      name: `${info}/WHEEL`,
      data: `Wheel-Version: 1.0\nGenerator: zabra\nRoot-Is-Purelib: false\nTag: ${tag}\n`,
    },
    { name: `${info}/entry_points.txt`, data: entryPoints },
  ];
  const record = { name: `${info}/RECORD`, data: `${entries.map(formatRecord).join("")}${info}/RECORD,,\n` };
  return writeZip(join(outputDirectory, `zabra-${pythonVersion}-${tag}.whl`), [...entries, record]);
}
