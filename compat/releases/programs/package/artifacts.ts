/* The files in the npm package, and the single executable. */
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { flattenGroups } from "../support/baseline.ts";
import { assertMatches, check, type Json } from "../support/checks.ts";
import { checkoutDir, run, serve, workDir } from "../support/processes.ts";
import { sendFourLetter } from "../support/servers.ts";

const { stdout, stderr } = await run(["pack", "--dry-run", "--json", "--ignore-scripts"], {
  cwd: checkoutDir,
  command: ["npm"],
});
const packed = new Set(JSON.parse(stdout || stderr)[0].files.map(({ path }: Json) => path));

await check("packs the scripts, the licenses, deploy/ and integrations/", async () => {
  const files = {
    dist: "licences.txt",
    "dist/bin": "zabra.js zkServer.sh zkCli.sh zkCleanup.sh zkServer-initialize.sh",
    deploy:
      "Dockerfile docker-entrypoint.sh compose.yaml compose-scale.sh kubernetes.yaml " +
      "logback.xml zookeeper.service chart/Chart.yaml chart/values.yaml",
    "deploy/monitoring": "alerts.yml dashboard.json prometheus.yml",
    integrations: "python/zabra_server.py java/ZabraServer.java go/zabraserver.go",
  };
  assertMatches(
    flattenGroups(files)
      .map(([name, directory]) => `${directory}/${name}`)
      .filter((path) => !packed.has(path)),
    [],
  );
});

await check("npm run binary builds an executable that serves without Node.js", async () => {
  // Build in a copy with linked dependencies, so that the checkout stays unchanged.
  const copy = `${workDir}/checkout`;
  mkdirSync(`${copy}/node_modules`, { recursive: true });
  for (const entry of readdirSync(checkoutDir, { withFileTypes: true }))
    if (entry.isFile() || ["dist", "protocol", "scripts", "src"].includes(entry.name))
      cpSync(join(checkoutDir, entry.name), join(copy, entry.name), {
        recursive: true,
        preserveTimestamps: true,
      });
  for (const name of readdirSync(join(checkoutDir, "node_modules")).filter((item) => !item.startsWith(".")))
    symlinkSync(join(checkoutDir, "node_modules", name), join(copy, "node_modules", name));
  const { code, stdout, stderr } = await run(["run", "binary"], {
    cwd: copy,
    command: ["npm"],
    timeoutMs: 100_000,
  });
  assertMatches(code, 0, `${stdout}${stderr}`);
  const command = [`${copy}/dist/zabra-${process.platform}-${process.arch}`];
  assertMatches((await run(["--version"], { command })).stdout, (await run(["--version"])).stdout);
  assertMatches((await run(["healthcheck", "--help"], { command })).code, 0);
  const server = await serve(["--port", 0, "--memory"], { command, env: { PATH: "/nowhere" } });
  assertMatches(await sendFourLetter(server.port, "ruok"), "imok");
  assertMatches(await server.stop(), 0, "the exit code");
});
