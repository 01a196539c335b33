/* Every metric and AdminServer command that the reference pages documented. */
import { flattenGroups, readBaseline, type Reference } from "../support/baseline.ts";
import { assertMatches, check } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { serve, stopAll, workDir } from "../support/processes.ts";
import { parseMetrics } from "../support/responseFields.ts";
import {
  connectAsSuperuser,
  findMember,
  sendHttp,
  serveEnsemble,
  serveMonitored,
} from "../support/servers.ts";
import { extractArchive, readServerTree } from "../support/storedData.ts";

const ports = await reserveStoredPorts("release5");
extractArchive("release5/servers");
const server = await serveMonitored(`${workDir}/lone`, ports);
const members = await serveEnsemble(workDir, ports);
const leader = findMember(members, "leader");
// Per-namespace metrics appear only after a request.
await (await connectAsSuperuser(server.port)).create("/app", "");
await readServerTree(server.port);
const observer = await serve(
  [
    "observe",
    `127.0.0.1:${leader.clientPort}`,
    "--data-dir",
    "observed",
    "--port",
    0,
    "--admin-port",
    0,
    "--admin-servers",
    "none",
  ],
  { readyPattern: /^/ },
);
const observerPort = Number(new URL(observer.ready.console).port);

const reference: Reference = readBaseline("reference");

await check("exports every documented metric and observer state", async () => {
  const text = (
    await Promise.all(
      [server.metricsPort, leader.metricsPort, observerPort].map((port) => sendHttp(port, "/metrics")),
    )
  )
    .map((item) => item.text)
    .join("");
  const actual = parseMetrics(text);
  // configuration/revocation.ts checks the metric that requires TLS.
  assertMatches(
    flattenGroups(reference.metrics).filter(
      ([name, type]) => actual[name]?.[0] !== type && !name.startsWith("zabra_certificate"),
    ),
    [],
  );
  assertMatches(
    "ok unproven voters-differ disconnected waiting different"
      .split(" ")
      .filter((state) => !text.includes(`zabra_observer_state{state="${state}"`)),
    [],
  );
});

await observer.stop();

await check("serves every documented command, alias and route", async () => {
  for (const [name, method] of flattenGroups(reference.commands)) {
    const { status, json } = await sendHttp(leader.adminPort, `/commands/${name}?traceMask=306`, {
      method,
    });
    // An unknown command also has status 200, but its error is not null.
    if (method === "POST" || name.startsWith("snap")) assertMatches(status, 401, name);
    else assertMatches([status, json.error], [200, null], name);
  }
  for (const path of ["/", "/commands", "/client.js", "/livez", "/readyz"])
    assertMatches((await sendHttp(leader.adminPort, path, { method: "HEAD" })).status, 200, path);
  assertMatches((await sendHttp(leader.adminPort, "/place.json")).json, { isReadOnly: false });
  assertMatches(
    Object.keys(
      parseMetrics(
        (await sendHttp(leader.metricsPort, "/metrics?name[]=znode_count", { method: "POST" })).text,
      ),
    ),
    ["znode_count"],
  );
});

await stopAll([server, ...members], "SIGKILL");
