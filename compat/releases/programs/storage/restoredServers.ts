/* Data directories that were restored over HTTP, with their snapshots and audit logs. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { assertMatches, check, checkOrAbort } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { run, serve, stopAll, workDir } from "../support/processes.ts";
import { findMember, sendHttp, serveEnsemble, serveMonitored, superCredentials } from "../support/servers.ts";
import { assertSession, assertTree, extractArchive, readRecordedState } from "../support/storedData.ts";
import { WireClient } from "../support/wireClient.ts";

const ports = await reserveStoredPorts("release2");
const standalone = readRecordedState("release2/standalone");
const cwd = extractArchive("release2/standalone", `${workDir}/standalone`);
const storedAuditLog = readFileSync(`${cwd}/audit/audit.log`, "utf8");

const server = await checkOrAbort("starts a restored server with a handwritten zoo.cfg", () =>
  serveMonitored(cwd, ports),
);

await check("serves the restored tree and later writes", () => assertTree(server.port, standalone.tree));

await check("resumes a session that began after the restore", () =>
  assertSession(server.port, standalone.sessions.long),
);

await check("appends to the stored audit log", () => {
  const actual = readFileSync(`${cwd}/audit/audit.log`, "utf8");
  assertMatches([actual.startsWith(storedAuditLog), actual.length > storedAuditLog.length], [true, true]);
});

await check("authorizes snapshots with the stored ACL of the root", async () => {
  const statuses = [undefined, "ann:secret", superCredentials].map(
    async (credentials) => (await sendHttp(server.adminPort, "/commands/snapshot", { credentials })).status,
  );
  assertMatches(await Promise.all(statuses), [401, 403, 200]);
});

await check("restores a stored snapshot over HTTP", async () => {
  const body = readFileSync(`${cwd}/backup.gz`);
  const { status, text } = await sendHttp(server.adminPort, "/commands/restore", {
    credentials: superCredentials,
    method: "POST",
    body,
  });
  assertMatches(status, 200, text);
  await assertTree(server.port, standalone.backup.tree);
});

await server.stop();

await check("starts from a stored snapshot in a new directory", async () => {
  const { code, stdout } = await run(["snapshot", `${cwd}/backup.gz`]);
  const zxid = /last processed zxid 0x(\w+)$/.exec(stdout.trim())?.[1];
  assertMatches([code, `0x${zxid}`], [0, standalone.backup.zxid]);
  mkdirSync(`${workDir}/new/version-2`, { recursive: true });
  copyFileSync(`${cwd}/backup.gz`, `${workDir}/new/version-2/snapshot.${zxid}.gz`);
  const restored = await serve(["--port", 0, "--data-dir", "new"]);
  await assertTree(restored.port, standalone.backup.tree);
  await restored.stop();
});

await check("zabra txnlog and snapshot keep the fields of each kind of row", async () => {
  const logs = readdirSync(`${cwd}/logs/version-2`).map((name) => `${cwd}/logs/version-2/${name}`);
  const rows = [
    ...(await run(["txnlog", "--json", ...logs])).json(),
    ...(await run(["snapshot", "--json", `${cwd}/backup.gz`])).json(),
  ];
  const fields = {
    file: "file size",
    txn: "at len clientId cxid zxid time type txn digest",
    end: "at end verdict txns rest",
    session: "session timeout",
    acl: "aclId acl",
    node: "path znode data aclId czxid mzxid ctime mtime version cversion aversion ephemeralOwner pzxid",
    summary: "file sessions nodes dataBytes digest lastProcessedZxid computedDigest",
  };
  for (const [kind, names] of Object.entries(fields)) {
    const row = rows.find((item) => item.kind === kind);
    assertMatches(
      names.split(" ").filter((name) => !(name in (row ?? {}))),
      [],
      kind,
    );
  }
});

const ensemble = readRecordedState("release2/ensemble");

const servers = await checkOrAbort("starts an ensemble that was restored through its leader", () =>
  serveEnsemble(extractArchive("release2/ensemble"), ports),
);

const follower = findMember(servers, "follower");

await check("serves the restored tree on all members", () =>
  Promise.all(servers.map(({ port }) => assertTree(port, ensemble.tree))),
);

await check("resumes a session in the ensemble", () =>
  assertSession(servers[1].port, ensemble.sessions.long),
);

await check("does not restore a follower separately", async () => {
  const { status, json } = await sendHttp(follower.adminPort, "/commands/restore", {
    credentials: superCredentials,
    method: "POST",
    body: readFileSync(`${cwd}/backup.gz`),
  });
  assertMatches([status === 200, typeof json.error], [false, "string"]);
  const client = await WireClient.connect(follower.port);
  assertMatches(await client.getText("/app/restored"), "after the restore");
  await client.close();
});

await stopAll(servers);
