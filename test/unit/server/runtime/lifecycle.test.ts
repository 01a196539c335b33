import { expect } from "chai";
import { pino } from "pino";
import { Lifecycle } from "../../../../src/server/runtime/lifecycle.ts";

describe("Lifecycle", () => {
  it("releases the resources and closes with an error code if the shutdown throws", async () => {
    let isReleased = false;
    const lifecycle = new Lifecycle(pino({ level: "silent" }), () => Promise.resolve((isReleased = true)));
    lifecycle.markStarted();
    const error = new Error("cannot close a connection");
    expect(await lifecycle.stop(() => Promise.reject(error)).catch((reason: unknown) => reason)).to.equal(
      error,
    );
    expect(isReleased).to.equal(true);
    expect(await lifecycle.closed).to.deep.equal({ exitCode: 1 });
  });
});
