import { expect } from "chai";
import { momentOf } from "../../../src/console/timeWords.ts";
import { earlierRows, placeOf } from "../../../src/console/transactions/logRows.ts";

describe("Earlier transactions", () => {
  it("are named in an address by a zxid or a moment", () => {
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

  it("are those of last night for a time of day that has not come yet", () => {
    const now = new Date(2030, 0, 2, 0, 10).getTime();
    expect([momentOf("0:05:30", now), momentOf("23:50", now)]).to.deep.equal([
      now - 270_000,
      now - 1_200_000,
    ]);
    expect(momentOf("24:61", now)).to.equal(null);
  });

  it("count those that are missing between two of an epoch", () => {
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
