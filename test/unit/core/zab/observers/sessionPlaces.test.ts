import { expect } from "chai";
import { SessionPlaces } from "../../../../../src/core/zab/observers/sessionPlaces.ts";

describe("SessionPlaces", () => {
  it("evicts only sessions that have ended", () => {
    const observer = {};
    const living = new Set<bigint>();
    const places = new SessionPlaces<object>((id) => living.has(id));
    for (let id = 1n; id <= 100n; id++) living.add(id);
    for (let id = 1n; id <= 100_000n; id++) places.createAt(id, observer);
    expect(places.size).to.be.at.most(1025);
    for (const id of living) expect(places.maySpeak(id, {}), `session ${id}`).to.equal(false);
    expect(places.maySpeak(500n, {})).to.equal(true);
  });

  it("does not move a local session", () => {
    const places = new SessionPlaces<object>(() => false);
    expect([places.moveTo(1n, {}), places.maySpeak(1n, {})]).to.deep.equal([false, true]);
  });
});
