import { expect } from "chai";
import { waitFor } from "../harness/poll.ts";
import { requests } from "../harness/rawClient.ts";
import { openSlowLink, pollOptions, requestBacklog, transports, type SlowLink } from "./slowLink.ts";

for (const transport of transports)
  describe(`a ${transport} client with unread replies`, function () {
    this.timeout(60_000);
    let link: SlowLink;

    beforeEach(async () => (link = await openSlowLink(transport)));
    afterEach(() => link.close());

    for (const method of ["end", "resetAndDestroy"] as const)
      it(`has its last requests executed after it disconnects with ${method}()`, async () => {
        const { client, observer, upstream } = link;
        await requestBacklog(link);
        client.submit(requests.closeSession());
        // Each round trip takes event-loop iterations, in which the proxy forwards the requests.
        for (let i = 0; i < 10; i++) await observer.ping();
        upstream[method]();
        await waitFor("the session to close", async () => !(await observer.exists("/lock")), pollOptions);
        expect(await observer.exists("/last")).to.equal(true);
      });

    it("receives the replies intact", async () => {
      const { client, observer, upstream, downstream } = link;
      const values = [1, 2, 3].map((byte) => Buffer.alloc(50_000, byte));
      for (const [i, value] of values.entries()) await observer.create(`/${i}`, value);
      const xids: number[] = [];
      // Flush each reply separately, so that the server reuses its buffer until the kernel's buffer is full.
      for (let i = 0; i < 250; i++) {
        xids.push(client.submit(requests.getData(`/${i % 3}`)));
        await observer.ping();
      }
      upstream.pipe(downstream);
      for (const [i, xid] of xids.entries()) {
        const reply = await client.next();
        expect(reply?.xid).to.equal(xid);
        expect(reply?.body.includes(values[i % 3])).to.equal(true);
      }
    });
  });
