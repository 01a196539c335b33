import { randomBytes } from "node:crypto";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { startServer } from "../../src/index.ts";
import { measureMemoryUsage } from "../harness/memory.ts";
import { waitFor } from "../harness/poll.ts";
import { RawClient, requests } from "../harness/rawClient.ts";

const fixtureDir = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));

for (const transport of ["TCP", "TLS"])
  describe(`large values over ${transport}`, () => {
    let server: Awaited<ReturnType<typeof startServer>>;
    let client: RawClient;

    beforeEach(async () => {
      const config = {
        secureClientPort: 0,
        "ssl.keyStore.location": `${fixtureDir}server.pem`,
        "ssl.trustStore.location": `${fixtureDir}ca.pem`,
        "ssl.clientAuth": "none",
      };
      server = await startServer({ config });
      const tlsOptions = { port: Number(server.securePort), host: "127.0.0.1", rejectUnauthorized: false };
      client =
        transport === "TCP" ? await RawClient.open(server.port) : new RawClient(connectTls(tlsOptions));
      await client.connect(30_000);
      await client.create("/large", randomBytes(1_000_000));
    });

    afterEach(() => {
      client.close();
      return server.stop();
    });

    it("returns the value that each pipelined read saw", async () => {
      const values = [1_000_000, 40_000, 10, 1_000_000, 200_000, 200_000].map((size) => randomBytes(size));
      for (const value of values) {
        client.submit(requests.setData("/large", value));
        client.submit(requests.getData("/large"));
      }
      for (const value of values) {
        expect((await client.next())?.err).to.equal(0);
        expect((await client.next())?.body.subarray(4, -68).equals(value)).to.equal(true);
      }
    });

    it("keeps no copies for a client that has not read its replies yet", async () => {
      const usageBefore = measureMemoryUsage();
      client.socket.pause();
      client.submit(requests.multiRead(Array.from({ length: 40 }, () => requests.getData("/large"))));
      await waitFor("the start of the reply", () => client.socket.readableLength > 0, {
        timeoutMs: 20_000,
        intervalMs: 10,
      });
      expect(measureMemoryUsage() - usageBefore).to.be.below(10_000_000);
    });
  });
