import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { waitFor } from "../../../test/harness/poll.ts";
import { CliProcess } from "./cliProcess.ts";

/** Contains the private key and the certificate chain. */
const pemFile = fileURLToPath(new URL("../../../test/fixtures/tls/server.pem", import.meta.url));

/** Debian installs nginx in a directory that is not on the PATH of ordinary users. */
const executable = ["nginx", "/usr/sbin/nginx"].find((name) => spawnSync(name, ["-v"]).status === 0);

export const hasNginx = executable !== undefined;

/** Returns the URL at which the proxy on `port` serves the console of the `id`-th server. */
export function formatProxyUrl(port: number, id = 1): string {
  return `https://127.0.0.1:${port}/zk${id}/`;
}

function formatConfig(port: number, adminPorts: readonly number[]): string {
  const tempPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (name) => `${name}_temp_path ${name};`,
  );
  const locations = adminPorts.map(
    (adminPort, i) => `location /zk${i + 1}/ { proxy_pass http://127.0.0.1:${adminPort}/; }`,
  );
  return `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  ${tempPaths.join("\n  ")}
  map $http_upgrade $connection_upgrade { default upgrade; "" close; }
  server {
    listen 127.0.0.1:${port} ssl;
    ssl_certificate "${pemFile}";
    ssl_certificate_key "${pemFile}";
    proxy_http_version 1.1;
    proxy_set_header Host $http_host;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $connection_upgrade;
    # The browser runs on this machine. A documentation address in the header makes it count as remote.
    proxy_set_header X-Forwarded-For 192.0.2.7;
    ${locations.join("\n    ")}
  }
}
`;
}

/** Runs nginx as an HTTPS proxy on `port`, with a path prefix for each AdminServer. */
export async function startNginx(port: number, adminPorts: readonly number[]): Promise<AsyncDisposable> {
  const dir = await mkdtemp(join(tmpdir(), "console-nginx-"));
  await writeFile(join(dir, "nginx.conf"), formatConfig(port, adminPorts));
  const nginx = new CliProcess([executable ?? "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr"]);
  const stop = async (): Promise<void> => {
    await nginx.stop();
    await rm(dir, { recursive: true, force: true });
  };
  try {
    // nginx writes this file once it is listening.
    await waitFor(
      () => `nginx to start: ${nginx.stderr}`,
      () => existsSync(join(dir, "nginx.pid")),
      { timeoutMs: 10_000, intervalMs: 25 },
    );
  } catch (error) {
    await stop();
    throw error;
  }
  return { [Symbol.asyncDispose]: stop };
}
