import { expect } from "chai";
import { ServerList } from "../../src/client/session/clientSession.ts";

describe("ServerList", () => {
  const servers = ["a", "b", "c"].map((host) => ({ host, port: 1 }));
  const takeHosts = (list: ServerList, count: number): string =>
    Array.from({ length: count }, () => list.take().host).join("");

  it("tries each server once per round, in random order", () => {
    const orders = new Set(
      Array.from({ length: 200 }, () => takeHosts(new ServerList(servers, Math.random), 3)),
    );
    expect([...orders].toSorted()).to.deep.equal(["abc", "acb", "bac", "bca", "cab", "cba"]);
    const order = takeHosts(new ServerList(servers, () => 0), 6);
    expect(order.slice(3)).to.equal(order.slice(0, 3));
  });

  it("increases the backoff delay after each failed pass through the list", () => {
    const list = new ServerList(servers, () => 0);
    const backoffDelaysMs = Array.from({ length: 25 }, () => {
      const { delayMs } = list;
      list.take();
      return delayMs;
    });
    expect(backoffDelaysMs.filter((_, i) => i % 3 !== 0)).to.deep.equal(Array.from({ length: 16 }, () => 0));
    expect(backoffDelaysMs.filter((_, i) => i % 3 === 0)).to.deep.equal([
      0, 25, 50, 100, 200, 400, 500, 500, 500,
    ]);
    list.reset();
    expect(list.delayMs).to.equal(0);
  });
});
