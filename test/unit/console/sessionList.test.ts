import { mock } from "node:test";
import { expect } from "chai";
import type { SessionRow } from "../../../src/core/stats/feedForm.ts";
import { found, SessionReader } from "../../../src/console/sessions/sessionList.ts";

const row = (id: string, address: string): SessionRow => {
  return { id, address, state: "connected", timeoutMs: 1, ephemerals: 0, isOwn: false };
};
const rows = [row("0x1a", "10.0.0.1:1"), row("0x2a", "10.0.0.2:1")];

describe("The session list", () => {
  const asked: string[] = [];
  let total = rows.length;
  let hasLeader = true;
  let reader: SessionReader;

  beforeEach(() => {
    mock.timers.enable({ apis: ["setTimeout"] });
    asked.length = 0;
    [total, hasLeader] = [rows.length, true];
    reader = new SessionReader(({ filter }) => {
      asked.push(filter);
      const answer = { answer: 1, total, matching: total, sessions: rows };
      return hasLeader ? Promise.resolve(answer) : Promise.reject(new Error("no leader"));
    });
  });
  afterEach(() => {
    reader.close();
    mock.timers.reset();
  });
  /** Waits for pending promises to settle. */
  const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

  it("filters locally if all sessions are loaded", async () => {
    reader.read("");
    await settled();
    for (const text of ["0", "0x", "0x2"]) reader.read(text);
    mock.timers.tick(1000);
    await settled();
    expect(asked).to.deep.equal([""]);
    const { value: list } = reader.list;
    expect(list === null ? null : found(list, "0x2")).to.deep.equal({ rows: [rows[1]], matching: 1 });
  });

  it("debounces server-side filtering when there are too many sessions to load", async () => {
    total = 50_000;
    reader.read("0x1");
    await settled();
    reader.close();
    asked.length = 0;
    for (const text of ["0x1a", "0x1a2", "0x1a22"]) reader.read(text);
    mock.timers.tick(300);
    await settled();
    expect(asked).to.deep.equal(["0x1a22"]);
  });

  it("retries one second after a failed read, such as when there is no leader", async () => {
    hasLeader = false;
    reader.read("");
    await settled();
    expect(reader.error.value).to.equal("no leader");
    hasLeader = true;
    mock.timers.tick(1000);
    await settled();
    expect([reader.list.value?.rows.length, reader.error.value]).to.deep.equal([2, null]);
    mock.timers.tick(1000);
    expect(asked, "again, for the clients that come back late").to.have.lengthOf(3);
  });
});
