// Builds deploy/Dockerfile with podman and prints the path of the image archive. Layers are cached, so
// only the first build is slow.
//
//   npx tsx compat/deployments/containers/buildImage.ts
import { existsSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { repoRoot } from "../../harness/paths.ts";
import { getCacheDir, run } from "./commands.ts";
import { baseImageCacheKey, createBaseImageArchive } from "./debianRootfs.ts";
import { createPodmanEnv } from "./podman.ts";

/** The image name in the archive. Docker, Compose and Kubernetes resolve `zabra` to this name. */
export const imageName = "docker.io/library/zabra:latest";
const baseImageName = "docker.io/library/node:24-slim";
const retentionHours = 24;

/**
 * Returns the environment variables for podman builds. Imports the node:24-slim base image if it is missing.
 */
export async function prepareBuildEnv(): Promise<NodeJS.ProcessEnv> {
  const env = createPodmanEnv(join(getCacheDir(), `podman-${baseImageCacheKey}`));
  const podmanCommand = ["unshare", "--mount", "podman"];
  if ((await run([...podmanCommand, "images", "--quiet", baseImageName], { env })) !== "") return env;
  const dir = mkdtempSync(join(getCacheDir(), "base-"));
  try {
    await createBaseImageArchive(join(dir, "base.tar"));
    const pathInstruction = "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    await run(
      [...podmanCommand, "import", "--change", pathInstruction, join(dir, "base.tar"), baseImageName],
      {
        env,
      },
    );
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
  return env;
}

/** Returns the `podman build` arguments that make npm use the host's registry, CA certificates and cache. */
export async function getHostNpmArgs(dir: string): Promise<string[]> {
  const getNpmSetting = async (name: string): Promise<string> =>
    (await run(["npm", "config", "get", name])).trim();
  const [registry, cacheDir] = await Promise.all([getNpmSetting("registry"), getNpmSetting("cache")]);
  const npmrcLines = [`registry=${registry}`, "prefer-offline=true", "audit=false", "update-notifier=false"];
  const mounts = [`${join(dir, "npmrc")}:/root/.npmrc:ro`];
  const caCertsFile = process.env["NODE_EXTRA_CA_CERTS"];
  if (caCertsFile !== undefined) {
    npmrcLines.push("cafile=/run/certificates");
    mounts.push(`${caCertsFile}:/run/certificates:ro`);
  }
  if (existsSync(cacheDir)) mounts.push(`${cacheDir}:/root/.npm:O`);
  writeFileSync(join(dir, "npmrc"), `${npmrcLines.join("\n")}\n`);
  return ["--network=host", ...mounts.map((mount) => `--volume=${mount}`)];
}

/**
 * Builds an image from the working tree and returns the path of an archive for `podman load` or `ctr images
 * import`.
 */
export async function buildImageArchive(): Promise<string> {
  const env = await prepareBuildEnv();
  const cacheDir = getCacheDir();
  for (const name of readdirSync(cacheDir).filter((file) => file.startsWith("image-")))
    if (Date.now() - statSync(join(cacheDir, name)).mtimeMs > retentionHours * 3_600_000)
      rmSync(join(cacheDir, name), { recursive: true, force: true });
  const dir = mkdtempSync(join(cacheDir, "build-"));
  const script = `set -e
    podman image prune --force --filter until=${retentionHours}h >&2
    podman build --pull-never --layers --jobs 2 --tag ${imageName} --file deploy/Dockerfile "$@" . >&2
    archive=$0/../image-$(podman images --quiet ${imageName}).tar
    [ -f "$archive" ] || { podman save --quiet --output "$0/image.tar" ${imageName}; mv "$0/image.tar" "$archive"; }
    touch "$archive"
    realpath "$archive"`;
  try {
    // All checkouts share the image name, so only one may build at a time.
    const args = ["flock", join(cacheDir, "build.lock"), "unshare", "--mount", "sh", "-c", script, dir];
    return (await run([...args, ...(await getHostNpmArgs(dir))], { env, cwd: repoRoot })).trim();
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

if (realpathSync(process.argv[1]) === fileURLToPath(import.meta.url))
  process.stdout.write(`${await buildImageArchive()}\n`);
