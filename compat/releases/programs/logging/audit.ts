/* The format, destination and rotation of the audit log. */
import { existsSync, readFileSync } from "node:fs";
import { assertMatches, check, waitUntil } from "../support/checks.ts";
import { serve, workDir } from "../support/processes.ts";
import { writeServerConfig } from "../support/servers.ts";
import { CreateMode, WireClient } from "../support/wireClient.ts";

function writeConfig(name: string, text: string): void {
  writeServerConfig(name, `admin.enableServer=false\n${text}`);
}

async function runAuditedOperations(port: number): Promise<void> {
  const client = await WireClient.connect(port);
  await client.auth("digest", "ann:secret");
  await client.create("/a", "");
  await client.create("/a/sequence-", "", { flags: CreateMode.sequential });
  await client.create("/a/ephemeral", "", { flags: CreateMode.ephemeral });
  await client.create("/a/container", "", { flags: CreateMode.container });
  await client.set("/a", "1");
  await client.setAcl("/a", [
    { perms: 31, scheme: "world", id: "anyone" },
    { perms: 1, scheme: "ip", id: "10.0.0.0/8" },
  ]);
  await client.delete("/nothing").catch(() => undefined);
  await client.multi(["create", "/b", ""], ["set", "/b", "1"], ["delete", "/b"]);
  await client.multi(["create", "/c", ""], ["delete", "/nothing"]).catch(() => undefined);
  await client.close();
}

// ANN is a placeholder for the client's fields, and OWNER for the user that runs the server.
const expectedLines = `INFO user=OWNER operation=serverStart result=success
INFO ANN operation=create znode=/a znode_type=persistent result=success
INFO ANN operation=create znode=/a/sequence-0000000000 znode_type=persistent_sequential result=success
INFO ANN operation=create znode=/a/ephemeral znode_type=ephemeral result=success
INFO ANN operation=create znode=/a/container znode_type=container result=success
INFO ANN operation=setData znode=/a result=success
INFO ANN operation=setAcl znode=/a acl=world:anyone:cdrwaip:10.0.0.0/8:r result=success
ERROR ANN operation=delete znode=/nothing result=failure
INFO ANN operation=create znode=/b znode_type=persistent result=success
INFO ANN operation=setData znode=/b result=success
INFO ANN operation=delete znode=/b result=success
ERROR ANN operation=multiOperation result=failure
INFO SESSION user=OWNER operation=ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/a/ephemeral result=success
INFO user=OWNER operation=serverStop result=invoked`.split("\n");

function normalizeLine(line: string): string {
  return line
    .replace(/session=0x[0-9a-f]+/, "SESSION")
    .replace("SESSION\tuser=ann,127.0.0.1\tip=127.0.0.1", "ANN")
    .replace(/user=[^\t,]+\t/, "user=OWNER\t")
    .replaceAll("\t", " ");
}

await check("writes each change to audit.file in ZooKeeper's format", async () => {
  writeConfig("audited", "audit.enable=true\naudit.file=./audit.log\n");
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/audited` });
  await runAuditedOperations(server.port);
  await server.stop();
  const lines = readFileSync(`${workDir}/audited/audit.log`, "utf8").trimEnd().split("\n");
  const prefixPattern = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3} (INFO|ERROR) o\.a\.z\.a\.Slf4jAuditLogger: /;
  assertMatches(
    lines.map((line) => normalizeLine(line.replace(prefixPattern, "$1 "))),
    expectedLines,
  );
});

await check("rotates audit.file at 10 MB", async () => {
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/audited` });
  const client = await WireClient.connect(server.port);
  const longName = "x".repeat(16_000);
  await waitUntil("a second file", async () => {
    await Promise.allSettled(Array.from({ length: 100 }, () => client.delete(`/${longName}`)));
    return existsSync(`${workDir}/audited/audit.log.1`);
  });
  assertMatches(
    readFileSync(`${workDir}/audited/audit.log.1`).length >= 10 * 1024 * 1024,
    true,
    "rotated file size",
  );
  await server.stop();
});

await check("writes to the server log if audit.file is not set", async () => {
  writeConfig("logged", "audit.enable=true\n");
  const server = await serve(["zoo.cfg"], { cwd: `${workDir}/logged` });
  await runAuditedOperations(server.port);
  await server.stop();
  const lines = server.log.filter(({ logger }) => logger === "audit.Slf4jAuditLogger");
  assertMatches(
    lines.map(({ level, msg }) => `${level.toUpperCase()} ${normalizeLine(msg)}`),
    expectedLines,
  );
});
