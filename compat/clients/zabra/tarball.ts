// Tests the client library from the npm tarball in Node, in Chromium, and across 10,000 reconnects:
//   npx tsx compat/clients/zabra/tarball.ts
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { build } from "esbuild";
import type * as Client from "../../../src/client/node/nodeClient.ts";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { repoRoot } from "../../harness/paths.ts";
import { allocatePort, startStandalone } from "../../harness/server.ts";
import { findChromium, launchChromium } from "../../tools/console/chromium.ts";
import { checkReconnects } from "./reconnects.ts";
import { runScenarios, type ScenarioResult } from "./scenarios.mjs";

const tempDir = mkdtempSync(join(tmpdir(), "zabra-client-"));

/** The JSON object that `zabra dev` prints as its first line. */
interface DevServerInfo {
  readonly connectString: string;
  readonly control: string;
  readonly console: string;
}

function packAndExtract(): string {
  const args = ["pack", "--ignore-scripts", "--pack-destination", tempDir];
  const packResult = spawnSync("npm", args, { cwd: repoRoot, encoding: "utf8" });
  if (packResult.status !== 0) throw new Error(packResult.stderr);
  const archive = readdirSync(tempDir).find((name) => name.endsWith(".tgz")) ?? "";
  const tarResult = spawnSync("tar", ["xf", archive], { cwd: tempDir, encoding: "utf8" });
  if (tarResult.status !== 0) throw new Error(tarResult.stderr);
  return join(tempDir, "package");
}

function reportResult(runtime: string, { count, failed: failures }: ScenarioResult): void {
  const names = Object.keys(failures);
  if (names.length > 0) throw new Error(names.map((name) => `${name}: ${failures[name]}`).join("\n"));
  process.stdout.write(`${runtime}: ${count} scenarios\n`);
}

/** Runs the scenarios in another JavaScript runtime. Throws on failure. */
function runInRuntime(
  [program, ...args]: readonly string[],
  projectDir: string,
  serverInfo: DevServerInfo,
): void {
  const scenariosUrl = new URL("scenarios.mjs", import.meta.url).href;
  const file = join(projectDir, "scenarios.mjs");
  const code = `import * as client from "zabra/client";
    import { runScenarios } from ${JSON.stringify(scenariosUrl)};
    const disconnect = (id) => fetch(${JSON.stringify(serverInfo.control)} + "/sessions/" + id + "/disconnect", { method: "POST" });
    console.log(JSON.stringify(await runScenarios({ client, url: ${JSON.stringify(serverInfo.connectString)}, disconnect })));
    process.exit();`;
  writeFileSync(file, `import process from "node:process";\n${code}`);
  const { stdout, stderr } = spawnSync(program, [...args, file], { encoding: "utf8", timeout: 60_000 });
  if (!stdout.startsWith("{")) throw new Error(`${stdout}${stderr}`);
  reportResult(program, JSON.parse(stdout) as ScenarioResult);
}

/** Connects with a client certificate from another JavaScript runtime. Throws on failure. */
async function connectWithTls([program, ...args]: readonly string[], projectDir: string): Promise<void> {
  const issuer = createCertificate({ name: "CA", isCa: true });
  const { keyPem: key, certPem: cert } = createCertificate({ name: "app", issuer, hosts: ["127.0.0.1"] });
  const [store, file] = ["store.pem", "tls.mjs"].map((name) => join(projectDir, name));
  const port = await allocatePort();
  const code = `import { connect } from "zabra/client";
    const zk = await connect("127.0.0.1:${port}", ${JSON.stringify({ tls: { ca: issuer.certPem, cert, key } })});
    console.log(await zk.whoAmI());
    await zk.close();`;
  writeFileSync(file, code);
  writeFileSync(store, key + cert + issuer.certPem);
  const server = await startStandalone("zabra", {
    settings: {
      secureClientPort: port,
      secureClientPortAddress: "127.0.0.1",
      "ssl.keyStore.location": store,
      "ssl.trustStore.location": store,
    },
  });
  const { stdout, stderr } = spawnSync(program, [...args, file], { encoding: "utf8", timeout: 60_000 });
  await server.destroy();
  if (!stdout.includes("CN=app")) throw new Error(`${stdout}${stderr}`);
}

/** Creates a project with the package installed. */
function createProject(packageDir: string): string {
  const projectDir = join(tempDir, "project");
  mkdirSync(join(projectDir, "node_modules"), { recursive: true });
  symlinkSync(packageDir, join(projectDir, "node_modules", "zabra"));
  writeFileSync(join(projectDir, "package.json"), '{ "type": "module" }');
  return projectDir;
}

/** Bundles the client for the browser, as a user of the installed package would. */
async function bundleClient(projectDir: string): Promise<string> {
  const stdin = { contents: 'export * from "zabra/client";', resolveDir: projectDir };
  const { outputFiles } = await build({ stdin, bundle: true, write: false, globalName: "client" });
  return outputFiles[0].text;
}

/**
 * Runs the scenarios in a browser page on the console's origin. `librarySource` is code that defines
 * `client`.
 */
async function runInBrowser(
  executable: string,
  librarySource: string,
  serverInfo: DevServerInfo,
  disconnect: (id: string) => Promise<void>,
): Promise<void> {
  const browser = await launchChromium(executable);
  try {
    const page = await browser.newPage();
    await page.exposeFunction("disconnectSession", disconnect);
    await page.goto(`${serverInfo.console}client.js`);
    const source = readFileSync(new URL("scenarios.mjs", import.meta.url), "utf8").replaceAll("export ", "");
    const url = serverInfo.console.replace(/^http/, "ws");
    const code = `(async () => {
      ${source}
      ${librarySource}
      return runScenarios({ client, url: ${JSON.stringify(`${url}zk`)}, disconnect: (id) => disconnectSession(id) });
    })()`;
    reportResult("Chromium", await page.evaluate<ScenarioResult>(code));
  } finally {
    await browser.close();
  }
}

try {
  const packageDir = packAndExtract();
  const server = spawn(process.execPath, [join(packageDir, "dist", "bin", "zabra.js"), "dev"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = await once(createInterface(server.stdout), "line");
  const serverInfo = JSON.parse(String(line)) as DevServerInfo;
  const requireModule = createRequire(import.meta.url);
  const client = requireModule(join(packageDir, "dist", "package", "client.js")) as typeof Client;
  const disconnect = async (id: string): Promise<void> => {
    await fetch(`${serverInfo.control}/sessions/${id}/disconnect`, { method: "POST" });
  };
  const webSocketUrl = `${serverInfo.console.replace(/^http/, "ws")}zk`;
  await check("passes the scenarios in Node", async () =>
    reportResult("Node", await runScenarios({ client, url: serverInfo.connectString, disconnect })),
  );
  await check("passes the scenarios in Node over WebSocket", async () =>
    reportResult("Node over WebSocket", await runScenarios({ client, url: webSocketUrl, disconnect })),
  );
  await check("does not leak memory across reconnects", () =>
    checkReconnects(client, Number(serverInfo.connectString.split(":")[1])),
  );
  const projectDir = createProject(packageDir);
  for (const command of [["bun"], ["deno", "run", "--allow-all"]])
    if (spawnSync(command[0], ["--version"]).error !== undefined)
      process.stdout.write(`skipping ${command[0]}: not found on the PATH\n`);
    else {
      await check(`passes the scenarios in ${command[0]}`, async () =>
        runInRuntime(command, projectDir, serverInfo),
      );
      await check(`connects with TLS in ${command[0]}`, () => connectWithTls(command, projectDir));
    }
  const chromiumPath = findChromium();
  if (chromiumPath === undefined) process.stdout.write("skipping Chromium: not found on the PATH\n");
  else {
    const importStatement = 'const client = await import("/client.js");';
    await check("passes the scenarios in Chromium", () =>
      runInBrowser(chromiumPath, importStatement, serverInfo, disconnect),
    );
    await check("passes the scenarios in Chromium when bundled with esbuild", async () =>
      runInBrowser(chromiumPath, await bundleClient(projectDir), serverInfo, disconnect),
    );
  }
  server.kill();
  await once(server, "exit");
} catch (error) {
  fail(error);
}
finishAndExit(tempDir);
