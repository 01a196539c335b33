import type { Socket } from "node:net";
import { hostname } from "node:os";
import { expect } from "chai";
import { isRemoteProgramUsingFqdn } from "../../../../src/server/admin/hostGuard.ts";
import { openWeb } from "../../../console/webClient.ts";
import { askHttp } from "../../../support/askHttp.ts";
import { AdminTestServer } from "./adminServer.ts";

type Headers = Readonly<Record<string, string>>;

const exporter = [
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
  "metricsProvider.httpPort=0",
];
const readPaths = ["/", "/place.json", "/commands", "/commands/environment", "/commands/ruok", "/metrics"];
const healthPaths = ["/livez", "/readyz"];
const reboundHosts = ["rebound.example:8080", `${hostname().split(".")[0]}.rebound.example:8080`];

/**
 * Each entry has just one sign that the request comes from a browser, which may be the only sign available.
 */
const browsers: readonly Headers[] = [
  { referer: "http://rebound.example:8080/" },
  { origin: "http://rebound.example:8080" },
  { "sec-fetch-site": "same-origin", "sec-fetch-mode": "cors" },
  { "user-agent": "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" },
  { "user-agent": "Prometheus/3.0.0", "accept-language": "*" },
];
const programs: readonly Headers[] = [
  {},
  { "user-agent": "Prometheus/3.0.0", "accept-encoding": "gzip" },
  { "user-agent": "kube-probe/1.33" },
  { "user-agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.5.0" },
  { "user-agent": "node", "accept-language": "*", "sec-fetch-mode": "cors" },
];

describe("this machine's host name under an arbitrary domain", () => {
  const isTrusted = (remoteAddress: string, headers: Headers): boolean =>
    isRemoteProgramUsingFqdn({
      socket: { remoteAddress } as Socket,
      headers: { host: reboundHosts[1], ...headers },
    });

  it("is trusted for state changes only from a remote non-browser client", function () {
    if (reboundHosts[1].startsWith("localhost.")) this.skip();
    for (const headers of programs) expect(isTrusted("192.0.2.1", headers)).to.equal(true);
    for (const headers of browsers) expect(isTrusted("192.0.2.1", headers)).to.equal(false);
    expect(isTrusted("127.0.0.1", {})).to.equal(false);
    expect(isTrusted("192.0.2.1", { host: reboundHosts[0] })).to.equal(false);
  });
});

describe("the Host check on read-only routes", () => {
  let server: AdminTestServer;
  afterEach(() => server.stop());

  async function start(address: string, ...keys: string[]): Promise<void> {
    const addresses = [`admin.serverAddress=${address}`, `metricsProvider.httpHost=${address}`];
    server = await AdminTestServer.start([...exporter, ...addresses, "zabra.console=true", ...keys]);
  }

  async function expectStatus(
    status: number,
    paths: readonly string[],
    host: string,
    callers: readonly Headers[],
  ): Promise<void> {
    for (const path of paths) {
      const port = path === "/metrics" ? await server.server.metricsPort() : server.adminPort;
      for (const caller of callers) {
        const response = await askHttp(port, path, { headers: { ...caller, host } });
        expect(response.status, `${host}${path} ${JSON.stringify(caller)}`).to.equal(status);
        if (status === 403) expect(response.body).to.include("admin.hostNames");
      }
    }
  }

  it("rejects an unknown public name on a loopback port", async () => {
    await start("127.0.0.1");
    for (const host of reboundHosts) await expectStatus(403, readPaths, host, [...browsers, ...programs]);
  });

  it("rejects a browser with an unknown name on a port that is open to the network", async () => {
    await start("0.0.0.0");
    for (const host of reboundHosts) await expectStatus(403, [...readPaths, ...healthPaths], host, browsers);
  });

  it("accepts probes and scrapers under any name on a port that is open to the network", async () => {
    await start("0.0.0.0");
    await expectStatus(200, [...readPaths, ...healthPaths], "zk.corp.example:8080", programs);
  });

  it("accepts health checks and programs with a private name on a loopback port", async () => {
    await start("127.0.0.1");
    await expectStatus(200, healthPaths, "zk.corp.example", programs);
    for (const host of ["zk:8080", "host.docker.internal:8080"])
      await expectStatus(200, readPaths, host, programs);
  });

  it("accepts a browser with an address or a name in admin.hostNames", async () => {
    await start("127.0.0.1", "admin.hostNames=zk.corp.example");
    for (const host of ["127.0.0.1:8080", "zk.corp.example"])
      await expectStatus(200, readPaths, host, browsers);
  });

  it("applies admin.hostNames to the metrics port when the AdminServer is disabled", async () => {
    await start("127.0.0.1", "admin.hostNames=zk.corp.example", "admin.enableServer=false");
    await expectStatus(200, ["/metrics"], "zk.corp.example", programs);
  });

  it("serves the public client library under any name", async () => {
    await start("127.0.0.1");
    await expectStatus(200, ["/client.js"], "zk.corp.example", browsers);
  });

  it("rejects a WebSocket with an unknown name, with or without an Origin", async () => {
    await start("127.0.0.1");
    for (const path of ["/zk", "/console/feed"])
      for (const host of reboundHosts)
        for (const options of [{}, { origin: `http://${host}` }]) {
          const url = `ws://127.0.0.1:${server.adminPort}${path}`;
          const outcome = await openWeb(url, { ...options, headers: { host } }).then(() => "open", String);
          expect(outcome).to.include("403");
        }
  });
});
