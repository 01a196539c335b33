import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server, type ServerResponse } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { expect } from "chai";
import { fetchUrl } from "../../../../../src/server/tls/revocation/fetchUrl.ts";
import { createCertificate } from "../../../../harness/certificates.ts";

/** A DER value with three content bytes. */
const derValue = Buffer.from("30030c0161", "hex");

describe("fetchUrl", () => {
  let server: Server;
  let url: string;

  async function serve(handler: RequestListener, pem?: string): Promise<void> {
    server = pem === undefined ? createServer(handler) : createHttpsServer({ key: pem, cert: pem }, handler);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const address = server.address();
    url = `${pem === undefined ? "http" : "https"}://127.0.0.1:${typeof address === "object" ? address?.port : ""}`;
  }

  /** Writes `bytes` repeatedly until the client disconnects. */
  function sendForever(response: ServerResponse, bytes: Buffer): void {
    while (!response.destroyed && response.write(bytes));
    if (!response.destroyed) response.once("drain", () => sendForever(response, bytes));
  }

  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  it("fetches CRLs and OCSP responses from an HTTPS server with a private CA", async () => {
    const { pem } = createCertificate({ hosts: ["127.0.0.1"] });
    await serve((_request, response) => response.end(derValue), pem);
    for (const body of [undefined, derValue])
      expect(await fetchUrl(url, body, [new X509Certificate(pem)])).to.deep.equal(derValue);
  });

  it("survives compressed HTTPS responses that it does not read", async () => {
    const { pem, x509 } = createCertificate({ hosts: ["127.0.0.1"] });
    await serve((request, response) => {
      response.writeHead(Number(request.url?.slice(1)), { "content-encoding": "gzip", location: "/200" });
      response.end(gzipSync(derValue));
    }, pem);
    for (const status of [404, 503])
      expect(await fetchUrl(`${url}/${status}`, undefined, [x509]).catch(String)).to.include(
        `status ${status}`,
      );
    expect(await fetchUrl(`${url}/302`, undefined, [x509])).to.deep.equal(derValue);
  });

  it("accepts an intermediate CA as the trust anchor", async () => {
    const issuer = createCertificate({
      name: "issuer",
      isCa: true,
      issuer: createCertificate({ name: "root" }),
    });
    await serve(
      (_request, response) => response.end(derValue),
      createCertificate({ hosts: ["127.0.0.1"], issuer }).pem,
    );
    expect(await fetchUrl(url, undefined, [issuer.x509])).to.deep.equal(derValue);
  });

  /** Node reads its proxy and CA options at startup. Resolves to the body as text. */
  async function fetchInNewProcess(env: Record<string, string>): Promise<string> {
    const script = `require("./src/server/tls/revocation/fetchUrl.ts").fetchUrl("${url}").then((body) => process.stdout.write(body))`;
    const options = { env: { ...process.env, ...env } };
    return (await promisify(execFile)(process.execPath, ["-r", "tsx/cjs", "-e", script], options)).stdout;
  }

  it("trusts SSL_CERT_DIR with --use-openssl-ca", async () => {
    const { pem, certPem } = createCertificate({ name: "test", hosts: ["127.0.0.1"] });
    await serve((_request, response) => response.end("CRL"), pem);
    const dir = mkdtempSync(join(tmpdir(), "zabra-cas-"));
    try {
      // The file name is OpenSSL's hash of CN=test.
      writeFileSync(join(dir, "756b76dc.0"), certPem);
      expect(await fetchInNewProcess({ NODE_OPTIONS: "--use-openssl-ca", SSL_CERT_DIR: dir })).to.equal(
        "CRL",
      );
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("uses a proxy with NODE_USE_ENV_PROXY", async function () {
    let isTunneled = false;
    await serve((request, response) =>
      response.end(isTunneled || request.url !== "/" ? "proxied" : "direct"),
    );
    if (!process.allowedNodeEnvironmentFlags.has("--use-env-proxy")) return this.skip();
    server.on("connect", (_request, socket) => {
      isTunneled = true;
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      server.emit("connection", socket);
    });
    const env = { NODE_USE_ENV_PROXY: "1", http_proxy: url, no_proxy: "", NO_PROXY: "" };
    expect(await fetchInNewProcess(env)).to.equal("proxied");
  });

  it("rejects an untrusted HTTPS server, which could replay an older response", async () => {
    await serve(
      (_request, response) => response.end(derValue),
      createCertificate({ hosts: ["127.0.0.1"] }).pem,
    );
    expect(await fetchUrl(url).catch(String)).to.match(/self.signed.*NODE_EXTRA_CA_CERTS/);
  });

  it("decompresses a response", async () => {
    await serve((_request, response) =>
      response.setHeader("content-encoding", "gzip").end(gzipSync(derValue)),
    );
    expect(await fetchUrl(url)).to.deep.equal(derValue);
  });

  it("stops reading after one DER value", async () => {
    await serve((_request, response) => {
      response.write(derValue);
      sendForever(response, Buffer.alloc(10_000));
    });
    const body = await fetchUrl(url);
    expect(Buffer.from(body).subarray(0, derValue.length)).to.deep.equal(derValue);
  });

  it("aborts an endless response at the size limit", async () => {
    await serve((_request, response) => sendForever(response, Buffer.alloc(100_000, "<br>")));
    expect(await fetchUrl(url).catch(String)).to.match(/exceeds 20000000 bytes/);
    expect(await fetchUrl(url, derValue).catch(String)).to.match(/exceeds 1000000 bytes/);
  });

  it("resends the POST body after a redirect", async () => {
    await serve((request, response) => {
      if (request.url === "/") response.writeHead(302, { location: "/next" }).end();
      else request.pipe(response);
    });
    expect(Buffer.from(await fetchUrl(url, derValue))).to.deep.equal(derValue);
  });

  it("fails on a redirect loop", async () => {
    await serve((_request, response) => response.writeHead(301, { location: "/" }).end());
    expect(await fetchUrl(url).catch(String)).to.match(/too many redirects \(limit: 5\)/);
  });
});
