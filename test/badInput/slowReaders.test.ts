import { expect } from "chai";
import { getLoadFactor } from "../harness/loadFactor.ts";
import { skipUnless } from "../harness/platform.ts";
import { waitFor } from "../harness/poll.ts";
import { RawClient, requests } from "../harness/rawClient.ts";
import {
  openSlowLink,
  pollOptions,
  requestBacklog,
  transports,
  valueBytes,
  type SlowLink,
} from "./slowLink.ts";

for (const transport of transports)
  describe(`a ${transport} client on a slow link`, function () {
    this.timeout(120_000);
    let link: SlowLink;
    let timer: NodeJS.Timeout | undefined;

    beforeEach(async () => (link = await openSlowLink(transport, Math.ceil(1200 * getLoadFactor()))));
    afterEach(() => {
      clearInterval(timer);
      return link.close();
    });

    /** Expects the session to stay alive while `timer` runs, and to expire afterward. */
    async function expectAliveUntilTimerStops(): Promise<void> {
      const { client, observer } = link;
      const idleClient = await RawClient.openSession(link.port, Math.ceil(1.5 * client.timeoutMs));
      expect(await idleClient.next(), "the idle session expires").to.equal(null);
      expect(await observer.exists("/lock"), "the session is alive").to.equal(true);
      expect(await observer.exists("/last"), "requests bypass the backpressure").to.equal(false);
      clearInterval(timer);
      await waitFor("the session to expire", async () => !(await observer.exists("/lock")), pollOptions);
    }

    it("keeps its session for as long as it pings", async () => {
      const { client } = link;
      timer = setInterval(() => client.submit(requests.ping()), client.timeoutMs / 8);
      await requestBacklog(link);
      await expectAliveUntilTimerStops();
    });

    it("keeps its session for as long as it reads, if its requests fill the input buffer", async function () {
      skipUnless(this, "posix");
      const { client, upstream } = link;
      await requestBacklog(link);
      for (let i = 0; i < 3; i++) client.submit(requests.setData("/large", Buffer.alloc(valueBytes)));
      let budgetBytes = 0;
      upstream.on("data", ({ length }) => {
        budgetBytes -= length;
        if (budgetBytes <= 0) upstream.pause();
      });
      timer = setInterval(() => {
        budgetBytes += 1.5 * valueBytes;
        upstream.resume();
      }, client.timeoutMs / 8);
      await expectAliveUntilTimerStops();
    });
  });
