import { expect } from "chai";
import { ServerList } from "../../src/client/serverList.ts";

describe("client library server list", () => {
  const servers = ["a", "b", "c"].map((host) => ({ host, port: 1 }));
  const take = (list: ServerList, count: number): string =>
    Array.from({ length: count }, () => list.take().host).join("");

  it("tries each server once per round, in random order", () => {
    const orders = new Set(Array.from({ length: 200 }, () => take(new ServerList(servers, Math.random), 3)));
    expect([...orders].toSorted()).to.deep.equal(["abc", "acb", "bac", "bca", "cab", "cba"]);
    const order = take(new ServerList(servers, () => 0), 6);
    expect(order.slice(3)).to.equal(order.slice(0, 3));
  });

  it("backs off longer after each failed round", () => {
    const list = new ServerList(servers, () => 0);
    const pauses = Array.from({ length: 25 }, () => {
      const { pauseMs } = list;
      list.take();
      return pauseMs;
    });
    expect(pauses.filter((_, i) => i % 3 !== 0)).to.deep.equal(Array.from({ length: 16 }, () => 0));
    expect(pauses.filter((_, i) => i % 3 === 0)).to.deep.equal([0, 25, 50, 100, 200, 400, 500, 500, 500]);
    list.wasGood();
    expect(list.pauseMs).to.equal(0);
  });
});
