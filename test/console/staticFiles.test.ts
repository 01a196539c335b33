import { gunzipSync } from "node:zlib";
import { expect } from "chai";
import { AdminTestServer } from "../unit/server/admin/adminServer.ts";

describe("the console's static file handler", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  it("supports gzip encoding and conditional requests", async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    for (const [path, contentType] of [
      ["/", "text/html"],
      ["/console.js", "text/javascript"],
      ["/charts.js", "text/javascript"],
      ["/console.css", "text/css"],
      ["/client.js", "text/javascript"],
    ]) {
      const plainResponse = await server.request(path);
      expect([plainResponse.status, plainResponse.headers["content-type"]], path).to.deep.equal([
        200,
        `${contentType}; charset=utf-8`,
      ]);
      const gzipResponse = await server.request(path, { headers: { "accept-encoding": "br, gzip" } });
      expect(gzipResponse.headers["content-encoding"]).to.equal("gzip");
      expect(gunzipSync(gzipResponse.bytes).equals(plainResponse.bytes), path).to.equal(true);
      const { etag = "" } = gzipResponse.headers;
      const conditionalResponse = await server.request(path, {
        headers: { "accept-encoding": "gzip", "if-none-match": etag },
      });
      expect([conditionalResponse.status, conditionalResponse.body]).to.deep.equal([304, ""]);
    }
  });

  it("sets security headers that block third-party scripts and framing", async () => {
    server = await AdminTestServer.start(["zabra.console=true"]);
    const { headers, body } = await server.request("/");
    expect(headers["content-security-policy"]).to.match(/^default-src 'self';.*frame-ancestors 'none'/);
    expect(headers["content-security-policy"]).not.to.contain("unsafe");
    expect(headers["x-content-type-options"]).to.equal("nosniff");
    expect(body).not.to.match(/<script>|<style|\son\w+=|(?:src|href)="(?:https?:)?\/\//);
    expect((await server.request("/client.js")).headers["access-control-allow-origin"]).to.equal("*");
    expect((await server.request("/console.js")).headers["access-control-allow-origin"]).to.equal(undefined);
  });

  it("does not shadow AdminServer commands", async () => {
    server = await AdminTestServer.start(["zabra.console=true", "admin.commandURL=/"]);
    expect((await server.request("/")).body).to.contain("ruok");
    expect((await server.request("/ruok")).status).to.equal(200);
    expect((await server.request("/console")).body).to.contain("<title>Zabra");
  });

  it("returns 404 unless zabra.console is set", async () => {
    server = await AdminTestServer.start();
    expect((await server.request("/")).status).to.equal(404);
    expect((await server.request("/console.js")).status).to.equal(404);
  });
});
