// Checks that a server's memory stays flat over full TLS handshakes in which clients send their issuers. Needs
// Linux, and downloads the Node.js version unless it is the running one.
//   npx tsx compat/faults/certificates/memory.ts <Node.js major version> [handshakes]
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect, createSecureContext } from "node:tls";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { finishAndExit, report } from "../../../test/harness/results.ts";
import { repoRoot, zabraBin } from "../../harness/paths.ts";
import { allocatePort, startStandalone } from "../../harness/server.ts";

const [nodeVersion = "20", handshakeCount = "20000"] = process.argv.slice(2);
const handshakesPerRound = 500;
const concurrency = 4;
/** One leaked certificate takes about 4 KB. */
const maxGrowthBytes = 1000;
const dir = mkdtempSync(join(tmpdir(), "zabra-handshakes-"));

function getNodePath(): string {
  if (process.versions.node.startsWith(`${nodeVersion}.`)) return process.execPath;
  const script = `import("./scripts/nodeBinary.mjs").then(({ fetchNode, hostPlatform }) =>
    console.log(fetchNode(hostPlatform, ...process.argv.slice(1)).path))`;
  return execFileSync(process.execPath, ["-e", script, nodeVersion, dir], {
    cwd: repoRoot,
    encoding: "utf8",
  }).trim();
}

function write(name: string, content: string): string {
  writeFileSync(join(dir, name), content);
  return join(dir, name);
}

const root = createCertificate({ name: "root", isCa: true });
const issuer = createCertificate({ name: "issuer", isCa: true, issuer: root });
const contexts = Array.from({ length: handshakesPerRound }, (_, i) => {
  const { pem } = createCertificate({ name: `client ${i}`, issuer });
  return createSecureContext({ key: pem, cert: pem + root.certPem, ca: root.certPem });
});
const gcHook = write("gc.cjs", 'let n = 0; process.on("SIGUSR2", () => (gc(), console.log(`gc ${++n}.`)));');
const port = await allocatePort();
const server = await startStandalone("zabra", {
  dir,
  command: [getNodePath(), "--expose-gc", "--require", gcHook, zabraBin],
  settings: {
    secureClientPort: port,
    secureClientPortAddress: "127.0.0.1",
    "ssl.keyStore.location": write("key.pem", createCertificate({ issuer, hosts: ["127.0.0.1"] }).pem),
    "ssl.trustStore.location": write("trust.pem", root.certPem),
  },
});

/** Connects once as each client, and returns the server's anonymous memory in bytes after a collection. */
async function runRound(round: number): Promise<number> {
  const queue = contexts.values();
  const runClients = async (): Promise<void> => {
    for (const secureContext of queue) {
      const socket = connect({ host: "127.0.0.1", port, secureContext }).setNoDelay();
      socket.write("ruok");
      assert.equal(await text(socket), "imok");
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runClients));
  server.signal("SIGUSR2");
  await server.waitUntil(async () => server.readLog().includes(`gc ${round}.`));
  return 1024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, "utf8"))?.[1]);
}

const sizes: number[] = [];
while (sizes.length * handshakesPerRound < Number(handshakeCount))
  sizes.push(await runRound(sizes.length + 1));
await server.kill();
process.stdout.write(`MB after each round: ${sizes.map((size) => Math.round(size / 1e6)).join(" ")}\n`);
// Compare the second and the last quarter, because the heap grows to its working size in the first.
const quarter = Math.floor(sizes.length / 4);
const getMedian = (index: number): number =>
  sizes.slice(index * quarter, (index + 1) * quarter).sort((a, b) => a - b)[quarter >> 1];
const growthBytes = Math.round((getMedian(3) - getMedian(1)) / (2 * quarter * handshakesPerRound));
report(growthBytes < maxGrowthBytes, `Node.js ${nodeVersion} grows by ${growthBytes} bytes per handshake`);
finishAndExit(dir);
