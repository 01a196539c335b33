/* Restoring an ensemble through the AdminServer of any member. */
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { findFreePortLayout } from "../support/ports.ts";
import { stopAll, workDir, writeFile } from "../support/processes.ts";
import {
  findMember,
  formatMonitoring,
  sendHttp,
  serveEnsemble,
  superCredentials,
  type HttpResponse,
  type Member,
} from "../support/servers.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await findFreePortLayout();

function formatMember(sid: number): string {
  return `server.${sid}=${ports.getMemberAddress(sid)}\n`;
}

for (const sid of [1, 2, 3]) {
  const settings = `dataDir=./data
tickTime=1000
initLimit=10
syncLimit=5
DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4=
`;
  writeFile(`${workDir}/${sid}/data/myid`, `${sid}\n`);
  writeFile(
    `${workDir}/${sid}/zoo.cfg`,
    `${settings}${formatMonitoring(ports.getMember(sid))}${[1, 2, 3].map(formatMember).join("")}`,
  );
}
const servers = await serveEnsemble(workDir, ports);
const leader = findMember(servers, "leader");
const follower = findMember(servers, "follower");

function restore({ adminPort }: Member, body: Buffer, query = ""): Promise<HttpResponse> {
  return sendHttp(adminPort, `/commands/restore${query}`, {
    credentials: superCredentials,
    method: "POST",
    body,
  });
}

async function hasZnode({ port }: Member, path: string): Promise<boolean> {
  const client = await WireClient.connect(port);
  const names = await client.children("/");
  await client.close();
  return names.includes(path);
}

function waitUntilReady(): Promise<true[]> {
  return Promise.all(
    servers.map(({ adminPort }) =>
      waitUntil("a member to be ready", async () => (await sendHttp(adminPort, "/readyz")).status === 200),
    ),
  );
}

const { bytes } = await sendHttp(leader.adminPort, "/commands/snapshot", { credentials: superCredentials });
const client = await WireClient.connect(follower.port);
await client.create("/later", "");
await client.close();

await check("a follower responds with 202 and ignores a plain restore", async () => {
  const { status, json } = await restore(follower, bytes);
  assertMatches([status, typeof json.error, await hasZnode(follower, "later")], [202, "string", true]);
});

await check("ensemble=true restores all members exactly once", async () => {
  const { status, json, text } = await restore(follower, bytes, "?ensemble=true");
  assertMatches([status, typeof json?.last_zxid, json?.error], [200, "number", null], text);
  await waitUntilReady();
  assertMatches(await Promise.all(servers.map((server) => hasZnode(server, "later"))), [false, false, false]);
  assertMatches((await restore(leader, bytes, "?ensemble=true")).json, { already_restored: true });
});

await stopAll(servers);
