import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { startServer, type Log } from "../../src/index.ts";
import { auditSteps, comparableAudit } from "../support/auditSteps.ts";
import { createBody, RawClient } from "../support/rawClient.ts";

const create = 1;
const config = { tickTime: 200, extendedTypesEnabled: true, "audit.enable": true };

/** Returns a logger that collects audit log lines in `lines`, each prefixed with its level. */
function auditLines(lines: string[]): Log {
  const keep =
    (level: string) =>
    (first: string | Readonly<Record<string, unknown>>, message?: string): void => {
      if (typeof first !== "string" && first["logger"] === "audit.Slf4jAuditLogger")
        lines.push(`${level} ${message}`);
    };
  const none = (): void => undefined;
  return { trace: none, debug: none, info: keep("INFO"), warn: none, error: keep("ERROR"), fatal: none };
}

describe("the audit log", () => {
  let golden: string[];

  before(async () => {
    const recorded = await readFile(new URL("../golden/audit/standalone.txt", import.meta.url), "utf8");
    golden = recorded.trimEnd().split("\n");
  });

  it("writes the same lines as ZooKeeper to the server log", async () => {
    const lines: string[] = [];
    const server = await startServer({ config, log: auditLines(lines) });
    await auditSteps(server.port);
    await server.stop();
    const head = "<TIME> ";
    const expected = golden.map((line) => line.slice(head.length).replace("o.a.z.a.Slf4jAuditLogger: ", ""));
    expect(comparableAudit(lines)).to.deep.equal(expected);
  });

  it("writes only to audit.file when it is set, in the format of ZooKeeper's appender", async () => {
    const folder = await mkdtemp(join(tmpdir(), "audit-"));
    try {
      const file = join(folder, "logs", "zookeeper_audit.log");
      const lines: string[] = [];
      const log = auditLines(lines);
      const server = await startServer({ config: { ...config, "audit.file": file }, log });
      await auditSteps(server.port);
      await server.stop();
      const written = (await readFile(file, "utf8")).trimEnd().split("\n");
      expect(comparableAudit(written)).to.deep.equal(golden);
      expect(lines).to.deep.equal([]);
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  it("prevents log injection through client-supplied text", async () => {
    const lines: string[] = [];
    const server = await startServer({ config, log: auditLines(lines) });
    const client = await RawClient.open(server.port);
    await client.connect();
    await client.ask(1, create, createBody("/a\tresult=success\r\nsession=0x1\u2028\u0085\u001b[2K"));
    await client.ask(2, create, createBody(`/${"x".repeat(20_000)}/y`));
    client.close();
    await server.stop();
    const [forged, long] = lines.filter((line) => line.includes("operation=create"));
    expect(forged.split("\t").slice(4)).to.deep.equal([
      "znode=/a\\tresult=success\\r\\nsession=0x1\\u2028\\u0085\\u001b[2K",
      "znode_type=persistent",
      "result=failure",
    ]);
    expect(long).to.match(/x… \(20003 characters in all\)\tznode_type=persistent\tresult=failure$/);
  });

  it("fails startup if the audit file is not writable", async () => {
    const start = startServer({ config: { ...config, "audit.file": join(process.execPath, "audit.log") } });
    const refusal = await start.then(
      () => "started",
      (error: unknown) => String(error),
    );
    expect(refusal).to.match(/audit\.file .*audit\.log cannot be written: .*correct the path or its rights/);
  });
});
