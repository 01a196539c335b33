/* The console on the AdminServer's port: the page, /client.js and the WebSocket endpoint. */
import { request } from "node:http";
import { fileURLToPath } from "node:url";
import { connect } from "zabra/client";
import { findFreePort } from "../../../../test/harness/freePorts.ts";
import { assertMatches, check, requireValue, waitUntil } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { run, serve, workDir } from "../support/processes.ts";
import { formatMonitoring, sendHttp, serveMonitored, writeServerConfig } from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const firstPeerPort = await findFreePort();
const secondPeerPort = await findFreePort();
const ports = await findFreePortLayout();

function writeConfig(name: string, text: string): void {
  writeServerConfig(name, `${formatMonitoring(ports)}${text}`);
}

/** Returns the status of a WebSocket upgrade: 101 on success, or 0 if the connection fails. */
function openWebSocket(headers = {}): Promise<number | undefined> {
  return new Promise((resolve) => {
    const upgrade = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
      ...headers,
    };
    const outgoing = request(
      { port: ports.adminPort, host: "127.0.0.1", path: "/zk", headers: upgrade },
      (response) => resolve(response.resume().statusCode),
    );
    outgoing
      .on("upgrade", (_, socket) => {
        socket.destroy();
        resolve(101);
      })
      .on("error", () => resolve(0))
      .end();
  });
}

writeConfig(
  "console",
  `zabra.console=true
admin.hostNames=zookeeper.example
zabra.consoles=http://127.0.0.1:${firstPeerPort},http://127.0.0.1:${secondPeerPort}
`,
);
const server = await serveMonitored(`${workDir}/console`, ports);

await check("serves the page, and /client.js to any origin", async () => {
  const [page, script] = [
    await sendHttp(ports.adminPort, "/"),
    await sendHttp(ports.adminPort, "/client.js"),
  ];
  assertMatches([page.status, page.headers.get("content-type")?.startsWith("text/html")], [200, true]);
  assertMatches(
    [
      script.status,
      /javascript/.test(requireValue(script.headers.get("content-type"))),
      script.headers.get("access-control-allow-origin"),
    ],
    [200, true, "*"],
  );
});

await check("accepts /client.js and raw protocol frames at /zk", async () => {
  const flags = typeof WebSocket === "undefined" ? ["--experimental-websocket"] : [];
  const command = [
    process.execPath,
    ...flags,
    fileURLToPath(new URL("../fixtures/webPage.js", import.meta.url)),
  ];
  const { lines, stderr } = await run([`127.0.0.1:${ports.adminPort}`], { command });
  assertMatches(lines, ['["from a page",true,true,"/nothing"]', "[9000,true,16]"], stderr);
  const client = await WireClient.connect(server.port);
  assertMatches(await client.getText("/app/a"), "from a page");
  await client.close();
});

await check("accepts only local origins and admin.hostNames at /zk", async () => {
  const origins = [
    {},
    { origin: "http://localhost:3000" },
    { origin: "https://zookeeper.example" },
    { origin: "http://other.example" },
  ];
  assertMatches(await Promise.all(origins.map(openWebSocket)), [101, 101, 101, 403]);
});

await server.stop();

await check("is disabled by default with a zoo.cfg", async () => {
  writeConfig("plain", "");
  const server = await serveMonitored(`${workDir}/plain`, ports);
  assertMatches(
    [(await sendHttp(ports.adminPort, "/client.js")).status === 200, (await openWebSocket()) === 101],
    [false, false],
  );
  await server.stop();
});

await check("is enabled and logs its URL without a zoo.cfg", async () => {
  const server = await serve(["--port", 0, "--memory", `-Dzookeeper.admin.serverPort=${ports.adminPort}`]);
  await waitUntil("the console URL in the log", () =>
    server.log.some(({ msg }) => msg?.includes(`console: http://127.0.0.1:${ports.adminPort}/`)),
  );
  assertMatches([(await sendHttp(ports.adminPort, "/")).status, await openWebSocket()], [200, 101]);
  await server.stop();
});

await check("zabra.console=read rejects writes only over WebSocket", async () => {
  writeConfig("read-only", "zabra.console=read\n");
  const server = await serveMonitored(`${workDir}/read-only`, ports);
  const client = await WireClient.connect(server.port);
  await client.create("/a", "text");
  const zk = await connect(`ws://127.0.0.1:${ports.adminPort}/zk`);
  assertMatches(
    [(await sendHttp(ports.adminPort, "/")).status, Buffer.from((await zk.get("/a")).data).toString()],
    [200, "text"],
  );
  assertMatches(
    [await zk.create("/b").catch(({ code }) => code), await client.create("/b", "")],
    [-119, "/b"],
  );
  await zk.close();
  await server.stop();
});
