import { expect } from "chai";
import type { ListenAddress } from "../../../../src/server/config/serverConfig.ts";
import { ClientMove } from "../../../../src/server/net/clientMove.ts";

const at = (host: string | null, port = 1): ListenAddress => ({ host, port });

/** Fake ports whose moves complete under the test's control. */
class FakePorts {
  readonly tried: (string | null)[] = [];
  readonly told: string[] = [];
  #end: { readonly done: () => void; readonly fail: (error: Error) => void } | null = null;
  #onTry: (() => void) | null = null;

  move(address: ListenAddress | null): Promise<void> {
    this.tried.push(address?.host ?? null);
    this.#onTry?.();
    return new Promise((done, fail) => (this.#end = { done, fail }));
  }

  moved(): void {
    this.told.push("moved");
  }

  failed({ host }: ListenAddress, error: unknown): void {
    this.told.push(`${host}: ${String(error)}`);
  }

  nextTry(): Promise<void> {
    return new Promise((tried) => (this.#onTry = tried));
  }

  async ends(error: Error | null = null): Promise<void> {
    if (error === null) this.#end?.done();
    else this.#end?.fail(error);
    await new Promise((later) => setImmediate(later));
  }
}

describe("ClientMove", () => {
  it("does nothing if the server already has this address", async () => {
    const ports = new FakePorts();
    const move = new ClientMove(at("a"), ports);
    move.to(at("a"));
    expect(ports.tried).to.deep.equal([]);
    move.to(at("b"));
    await ports.ends();
    move.to(at("b"));
    expect([ports.tried, ports.told]).to.deep.equal([["b"], ["moved"]]);
  });

  it("retries until the address is free and reports each failure", async () => {
    const ports = new FakePorts();
    const move = new ClientMove(at("a"), ports, 1);
    move.to(at(null));
    for (let time = 0; time < 2; time++) {
      const again = ports.nextTry();
      await ports.ends(new Error("taken"));
      await again;
    }
    await ports.ends();
    expect(ports.told).to.deep.equal(["null: Error: taken", "null: Error: taken", "moved"]);
  });

  it("runs one move at a time, and the most recent request wins", async () => {
    const ports = new FakePorts();
    const move = new ClientMove(at("a"), ports);
    for (const host of ["b", "c", "d"]) move.to(at(host));
    expect(ports.tried).to.deep.equal(["b"]);
    await ports.ends();
    await ports.ends();
    expect(ports.tried).to.deep.equal(["b", "d"]);
  });

  it("stops when its server stops", async () => {
    const ports = new FakePorts();
    const move = new ClientMove(at("a"), ports, 1);
    move.to(at("b"));
    move.stop();
    await ports.ends(new Error("taken"));
    move.to(at("c"));
    expect([ports.tried, ports.told]).to.deep.equal([["b"], []]);
  });
});
