/* HTTPS on the AdminServer and the metrics port, and which clients may change a server's state. */
import { appendFileSync } from "node:fs";
import { request, type OutgoingHttpHeaders } from "node:http";
import { request as requestHttps, type RequestOptions } from "node:https";
import { assertMatches, check, hasTool, waitUntil } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { serve, workDir } from "../support/processes.ts";
import {
  createCertificate,
  formatMonitoring,
  sendHttp,
  serveMonitored,
  writeServerConfig,
} from "../support/servers.ts";

const ports = await findFreePortLayout();

/** Returns the status of a harmless command that requires authentication, sent with `Authorization: ip`. */
function getStatus(headers: OutgoingHttpHeaders): Promise<number | undefined> {
  return new Promise((resolve) => {
    const options = {
      port: ports.adminPort,
      host: "127.0.0.1",
      method: "POST",
      path: "/commands/log_level?level=info",
    };
    request({ ...options, headers: { authorization: "ip", ...headers } }, (response) =>
      resolve(response.resume().statusCode),
    ).end();
  });
}

const [forwarded, proxied] = [{ "x-forwarded-for": "10.0.0.7" }, { host: "zookeeper.example" }];
writeServerConfig("standalone", formatMonitoring(ports));

for (const [settings, statuses] of [
  ["", [200, 403, 403]],
  ["admin.openToAnyone=true\nadmin.hostNames=zookeeper.example\n", [200, 200, 200]],
] as const)
  await check(
    `${settings === "" ? "rejects proxied changes by default" : "accepts proxied changes when configured"}`,
    async () => {
      appendFileSync(`${workDir}/standalone/zoo.cfg`, settings);
      const standalone = await serveMonitored(`${workDir}/standalone`, ports);
      const result = await Promise.all([{}, forwarded, proxied].map(getStatus));
      await standalone.stop();
      assertMatches(result, statuses);
    },
  );

if (hasTool("openssl")) {
  const { key, cert } = createCertificate("localhost");
  const formatStores = (prefix: string) =>
    `${prefix}.keyStore.location=../server.pem\n${prefix}.trustStore.location=../server.pem\n`;
  /** Returns the status of an HTTPS request, or 0 if the connection fails. */
  const getHttpsStatus = (port: number, path: string, options?: RequestOptions) =>
    new Promise((resolve) => {
      const outgoing = requestHttps(
        { port, path, host: "127.0.0.1", agent: false, ca: cert, servername: "localhost", ...options },
        (response) => {
          response.resume();
          resolve(response.statusCode);
        },
      );
      outgoing.on("error", () => resolve(0)).end();
    });
  const certificate = { key, cert };

  for (const [name, settings, httpStatus, statusWithoutCertificate] of [
    [
      "admin.portUnification",
      "admin.portUnification=true\nmetricsProvider.ssl.need.client.auth=false",
      200,
      200,
    ],
    ["admin.forceHttps and admin.needClientAuth", "admin.forceHttps=true\nadmin.needClientAuth=true", 0, 0],
  ] as const)
    await check(`serves HTTPS with ${name}`, async () => {
      const monitoring = formatMonitoring(ports).replace("httpPort", "httpsPort");
      writeServerConfig(
        "tls",
        `${monitoring}${settings}
X509AuthenticationProvider.superUser=CN=localhost
authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider
${formatStores("ssl.quorum")}${formatStores("metricsProvider.ssl")}`,
      );
      const server = await serve(["zoo.cfg"], { cwd: `${workDir}/tls` });
      await waitUntil(
        "the AdminServer",
        async () => (await getHttpsStatus(ports.adminPort, "/readyz", certificate)) === 200,
      );
      assertMatches(
        await sendHttp(ports.adminPort, "/readyz").then(
          ({ status }) => status,
          () => 0,
        ),
        httpStatus,
        "plain HTTP",
      );
      for (const [port, path] of [
        [ports.adminPort, "/readyz"],
        [ports.metricsPort, "/metrics"],
      ] as const)
        assertMatches(
          [await getHttpsStatus(port, path, certificate), await getHttpsStatus(port, path)],
          [200, statusWithoutCertificate],
          `${path} with and without a certificate`,
        );
      if (httpStatus === 0)
        assertMatches(
          await getHttpsStatus(ports.adminPort, "/commands/snapshot", {
            ...certificate,
            headers: { authorization: "x509" },
          }),
          200,
          "certificate authentication",
        );
      await server.stop();
    });
}
