import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { getHostNpmArgs, prepareBuildEnv } from "./buildImage.ts";
import { run } from "./commands.ts";

const quote = (arg: string): string => `'${arg.replaceAll("'", "'\\''")}'`;

/**
 * Returns an environment in which `npm run release` builds the image without an image registry. A wrapper in
 * the new directory `dir` gives builds the host's npm settings. It records `podman pull` in `dir`/pulls
 * instead of running it, and exits with the code in PULL_EXIT_CODE.
 */
export async function createOfflinePodmanEnv(dir: string): Promise<NodeJS.ProcessEnv> {
  mkdirSync(dir);
  const podman = quote((await run(["sh", "-c", "command -v podman"])).trim());
  const buildArgs = ["--pull-never", "--layers", ...(await getHostNpmArgs(dir))].map(quote).join(" ");
  const script = `#!/bin/sh
case $1 in
  pull) echo "$2" >>${quote(join(dir, "pulls"))}; exit "\${PULL_EXIT_CODE:-0}" ;;
  build) shift; set -- build ${buildArgs} "$@" ;;
esac
exec ${podman} "$@"
`;
  writeFileSync(join(dir, "podman"), script, { mode: 0o755 });
  const env = await prepareBuildEnv();
  return { ...env, PATH: `${dir}:${env["PATH"]}` };
}
