import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";

export interface GithubMock {
  /** The variables that make the GitHub CLI send its requests to the mock. */
  readonly env: NodeJS.ProcessEnv;
  /** The bodies of the requests that created a release. */
  readonly releases: unknown[];
  readonly sha256ByAsset: Map<string, string>;
}

/** Serves the requests of `gh release create` on a Unix socket in the new directory `dir`. */
export async function startGithubMock(dir: string): Promise<GithubMock> {
  const releases: unknown[] = [];
  const sha256ByAsset = new Map<string, string>();
  const origin = "http://github.localhost";

  async function handleRequest(request: IncomingMessage): Promise<object | null> {
    const url = new URL(request.url ?? "", origin);
    if (request.method !== "POST") return null;
    if (url.pathname === "/graphql") return { data: { repository: { ref: { id: "tag" } } } };
    if (url.pathname.endsWith("/releases")) {
      releases.push(await json(request));
      return { id: 1, draft: true, upload_url: `${origin}/assets{?name,label}`, html_url: `${origin}/draft` };
    }
    if (url.pathname !== "/assets") return null;
    const hash = createHash("sha256");
    for await (const chunk of request) hash.update(chunk);
    sha256ByAsset.set(url.searchParams.get("name") ?? "", hash.digest("hex"));
    return {};
  }

  const server = createServer((request, response) => {
    void handleRequest(request).then((body) =>
      response
        .writeHead(body === null ? 404 : 200, { "content-type": "application/json" })
        .end(JSON.stringify(body ?? {})),
    );
  });
  mkdirSync(dir);
  const socketPath = join(dir, "socket");
  await once(server.listen(socketPath).unref(), "listening");
  writeFileSync(join(dir, "config.yml"), `version: "1"\nhttp_unix_socket: ${JSON.stringify(socketPath)}\n`);
  const env = {
    GH_CONFIG_DIR: dir,
    GH_HOST: "github.localhost",
    GH_NO_UPDATE_NOTIFIER: "1",
    GH_TELEMETRY: "false",
  };
  return { env, releases, sha256ByAsset };
}
