import { gunzipSync } from "node:zlib";
import { expect } from "chai";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";

describe("console static files", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  it("are served gzipped with an ETag for conditional requests", async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    for (const [path, type] of [
      ["/", "text/html"],
      ["/console.js", "text/javascript"],
      ["/console.css", "text/css"],
      ["/client.js", "text/javascript"],
    ]) {
      const plain = await server.ask(path);
      expect([plain.status, plain.headers["content-type"]], path).to.deep.equal([
        200,
        `${type}; charset=utf-8`,
      ]);
      const packed = await server.ask(path, { headers: { "accept-encoding": "br, gzip" } });
      expect(packed.headers["content-encoding"]).to.equal("gzip");
      expect(gunzipSync(packed.bytes).equals(plain.bytes), path).to.equal(true);
      const { etag = "" } = packed.headers;
      const again = await server.ask(path, { headers: { "accept-encoding": "gzip", "if-none-match": etag } });
      expect([again.status, again.body]).to.deep.equal([304, ""]);
    }
  });

  it("have security headers that block third-party scripts and framing", async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    const { headers, body } = await server.ask("/");
    expect(headers["content-security-policy"]).to.match(/^default-src 'self';.*frame-ancestors 'none'/);
    expect(headers["content-security-policy"]).not.to.contain("unsafe");
    expect(headers["x-content-type-options"]).to.equal("nosniff");
    expect(body).not.to.match(/<script>|<style|\son\w+=|(?:src|href)="(?:https?:)?\/\//);
    expect((await server.ask("/client.js")).headers["access-control-allow-origin"]).to.equal("*");
    expect((await server.ask("/console.js")).headers["access-control-allow-origin"]).to.equal(undefined);
  });

  it("do not shadow AdminServer commands", async () => {
    server = await AdminTestServer.start(["zabra.console=true", "admin.commandURL=/"]);
    expect((await server.ask("/")).body).to.contain("ruok");
    expect((await server.ask("/ruok")).status).to.equal(200);
    expect((await server.ask("/console")).body).to.contain("<title>Zabra");
  });

  it("return 404 unless zabra.console is set", async () => {
    server = await AdminTestServer.start();
    expect((await server.ask("/")).status).to.equal(404);
    expect((await server.ask("/console.js")).status).to.equal(404);
  });
});
