import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { expect } from "chai";
import { runServer } from "../../../../src/server/server.ts";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import { freePort } from "../../../support/freePorts.ts";
import { logTo } from "../../../support/logTo.ts";
import { AdminTestServer } from "./adminServer.ts";

/** Matches the warning about overriding a setting that the test server already defines. */
const repeated = /replaces the value/;

const warningsOf = ({ lines }: AdminTestServer): string[] => lines.filter((line) => !repeated.test(line));

/** Runs `run` while another listener holds a port. */
async function withTakenPort(run: (port: number) => Promise<void>): Promise<void> {
  const other = createServer();
  other.listen(0, "127.0.0.1");
  await once(other, "listening");
  try {
    await run((other.address() as AddressInfo).port);
  } finally {
    other.close();
  }
}

describe("the AdminServer port", () => {
  let server: Pick<AdminTestServer, "stop">;
  afterEach(() => server.stop());

  it("logs a warning with the fix, without failing startup, if the port is in use", () =>
    withTakenPort(async (port) => {
      const started = await AdminTestServer.start([`admin.serverPort=${port}`]);
      server = started;
      expect([started.adminPort, started.port > 0]).to.deep.equal([-1, true]);
      const [warning, ...more] = warningsOf(started);
      expect(warning).to.match(
        /^the AdminServer is off: .*in use.*stop what uses the port or choose another/,
      );
      expect(more).to.deep.equal([]);
    }));

  it("logs a short warning if the default port is in use, as with two servers on one machine", () =>
    withTakenPort(async (port) => {
      const { config } = loadConfig({
        keys: { "admin.enableServer": "true" },
        overrides: { port: "0", memory: true },
      });
      if (config.admin === null) throw new Error("the AdminServer is off");
      const admin = { ...config.admin, address: { host: "127.0.0.1", port } };
      const lines: string[] = [];
      const started = await runServer({ ...config, admin }, { log: logTo(lines) });
      server = started;
      expect(await started.adminPort()).to.equal(-1);
      expect(lines).to.deep.equal([
        `the AdminServer is off: port ${port} is taken; set admin.serverPort for one of its own`,
      ]);
    }));

  it("stays closed if another setting of this server uses the same port", async () => {
    const port = await freePort();
    const started = await AdminTestServer.start([`clientPort=${port}`, `admin.serverPort=${port}`]);
    server = started;
    expect([started.adminPort, started.port]).to.deep.equal([-1, port]);
    expect(warningsOf(started)).to.have.length(1);
    expect(warningsOf(started)[0]).to.match(
      /clientPort=.* ask for one port; the AdminServer stays off: give admin/,
    );
  });

  it("serves commands under admin.commandURL and health checks under the root", async () => {
    const started = await AdminTestServer.start(["admin.commandURL=/ops"]);
    server = started;
    const statuses = ["/ops/ruok", "/ops", "/commands/ruok", "/readyz"].map((path) => started.ask(path));
    expect((await Promise.all(statuses)).map(({ status }) => status)).to.deep.equal([200, 200, 404, 200]);
    expect((await started.ask("/ops")).body).to.include('<a href="/ops/ruok">ruok</a>');
  });
});
