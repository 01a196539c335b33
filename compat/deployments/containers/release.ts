// Bumps the version and runs `npm run release` in a copy of the checkout, then exercises each artifact and
// checks its version.
//
//   npx tsx compat/deployments/containers/release.ts
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { prepareBuildEnv } from "./buildImage.ts";
import { copyCheckout, getSkipReason, run, skipIfNeeded } from "./commands.ts";
import { helmPackages, installCondaPackages } from "./kubernetesTools.ts";
import { createPodmanEnv, getPodmanSkipReason, unsharePrefix } from "./podman.ts";

skipIfNeeded(getSkipReason("git", "dpkg-deb") ?? getPodmanSkipReason());
installCondaPackages(helmPackages);
const version = "9.8.7-rc.1";
const tempDir = mkdtempSync(join(tmpdir(), "zabra-release-"));
const checkoutCopy = join(tempDir, "copy");
const releaseDir = join(checkoutCopy, "dist", "release");
// Clear these variables so that the Debian package's maintainer comes from the Git configuration.
const env = { ...(await prepareBuildEnv()), DEBFULLNAME: "", DEBEMAIL: "" };
const runScript = (script: string, cwd = checkoutCopy): Promise<string> =>
  run(["bash", "-ec", script], { cwd, env });
const hostNetworkUnsharePrefix = unsharePrefix.filter((arg) => arg !== "--net");

await copyCheckout(checkoutCopy);
// The first check needs a changelog without a "Next" section.
await runScript("sed -i '/^## Next$/d' CHANGELOG.md");
await runScript(
  "git init -q; git config user.name a; git config user.email a@example.com; git add .; git commit -qm a",
);

await check("npm run release rejects a version without release notes", async () => {
  await runScript(
    `npm version 9.8.6; ! npm run release 2>../said; grep 'CHANGELOG.md has no text below "## 9.8.6"' ../said`,
  );
});

await check("npm version updates the changelog and the commands in the manual", async () => {
  appendFileSync(join(checkoutCopy, "CHANGELOG.md"), "\n## Next\n\n- Something changes.\n");
  await runScript(`git commit -qam notes; npm version ${version}; grep zabra-${version}.tgz README.md`);
  assert.equal(await runScript("git status --porcelain; git grep -l 'zabra[-_:]9.8.6' || true"), "");
});

await check("npm run release builds all artifacts", async () => {
  // Cache the image layers first, so that the release build does not need the host's npm settings.
  await runScript("npx tsx compat/deployments/containers/buildImage.ts");
  await run([...hostNetworkUnsharePrefix, "sh", "-c", `npm run release && podman rmi zabra:${version}`], {
    cwd: checkoutCopy,
    env,
  });
  assert.equal((await runScript("sha256sum --check SHA256SUMS", releaseDir)).match(/: OK$/gm)?.length, 8);
  assert.equal(
    readFileSync(join(releaseDir, "NOTES.md"), "utf8"),
    `# Zabra ${version}\n\n- Something changes.\n`,
  );
});

await check("each artifact reports the new version", async () => {
  const programs = [
    `tar -xzf zabra-${version}.tgz -C ../../..; node ../../../package/dist/bin/zabra.js`,
    `./zabra-${version}-linux-*`,
    "dpkg-deb --extract *.deb ../../../deb; ../../../deb/usr/bin/zabra",
  ];
  for (const program of programs)
    assert.ok((await runScript(`${program} --version`, releaseDir)).includes(version), program);
  const imageScript = `podman load -qi *-image-*.tar >&2; podman run --rm --network=none zabra:${version} zabra --version`;
  const options = { cwd: releaseDir, env: createPodmanEnv(join(tempDir, "podman")) };
  assert.ok((await run([...hostNetworkUnsharePrefix, "sh", "-ec", imageScript], options)).includes(version));
  assert.equal(await runScript("dpkg-deb --field *.deb Version", releaseDir), "9.8.7~rc.1\n");
  assert.equal(await runScript("dpkg-deb --field *.deb Maintainer", releaseDir), "a <a@example.com>\n");
  assert.match(
    await runScript("helm template zk *-chart.tgz", releaseDir),
    /image: "?\S*zabra:9\.8\.7-rc\.1/,
  );
});

await check("the SBOM lists the components of each artifact", async () => {
  const { dependencies }: { dependencies: { ref: string; dependsOn: string[] }[] } = JSON.parse(
    readFileSync(join(releaseDir, "sbom.cdx.json"), "utf8"),
  );
  for (const [file, ...expectedComponents] of [
    [`${version}.tgz`, "pkg:npm/pino@", "pkg:npm/%40preact/signals@"],
    ["-linux-", "pkg:npm/pino@", "pkg:generic/node@"],
    [".deb", "pkg:npm/pino@", "pkg:generic/node@", "pkg:npm/koffi@"],
    ["-image-", "pkg:npm/pino@", "pkg:generic/node@", "pkg:deb/debian/gosu@", "pkg:npm/npm@"],
  ]) {
    const components = dependencies.find(({ ref }) => ref.includes(file))?.dependsOn.join(" ") ?? "";
    for (const prefix of expectedComponents)
      assert.ok(components.includes(prefix), `the SBOM entry for ${file} is missing ${prefix}`);
  }
});

await check("npm run release still builds the other artifacts if one build tool fails", async () => {
  mkdirSync(join(tempDir, "broken"));
  for (const name of ["helm", "podman", "docker"])
    writeFileSync(join(tempDir, "broken", name), "#!/bin/sh\nexit 127\n", { mode: 0o755 });
  const output = await runScript(
    'PATH=$PWD/../broken:$PATH npm run release -- package image chart 2>&1 || echo "exit code $?"',
  );
  for (const pattern of [
    /^package: dist/m,
    /^image: not built: .*podman/m,
    /^chart: not built: .*helm/m,
    /^exit code 1$/m,
  ])
    assert.match(output, pattern);
});

finishAndExit(tempDir);
