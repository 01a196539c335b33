import { expect } from "chai";
import { momentOf } from "../../../src/console/timeWords.ts";
import { earlierRows, placeOf } from "../../../src/console/transactions/logRows.ts";

describe("earlier transactions", () => {
  it("are addressed in the URL by zxid or timestamp", () => {
    const places = [
      ["0x1a"],
      ["after", "0x1a"],
      ["1970-01-01T00:01:00.000Z"],
      [],
      ["12"],
      ["0xg"],
      ["after"],
    ];
    const wanted = [{ until: "0x1a" }, { after: "0x1a" }, { at: 60_000 }, null, null, null, null];
    expect(places.map(placeOf)).to.deep.equal(wanted);
  });

  it("refer to the previous day if the time of day is still in the future", () => {
    const now = new Date(2030, 0, 2, 0, 10).getTime();
    expect([momentOf("0:05:30", now), momentOf("23:50", now)]).to.deep.equal([
      now - 270_000,
      now - 1_200_000,
    ]);
    expect(momentOf("24:61", now)).to.equal(null);
  });

  it("include a count of those missing between two transactions of the same epoch", () => {
    const common = { kind: "txn", at: 1, type: "setData", session: "0x1", bytes: 1, steps: [] } as const;
    const rows = earlierRows(
      ["0x100000001", "0x100000005", "0x200000009"].map((zxid) => ({ ...common, zxid })),
    );
    expect(rows.map((row) => (row.kind === "counted" ? row.txns : row.kind))).to.deep.equal([
      "txn",
      3,
      "txn",
      "txn",
    ]);
  });
});
