import { expect } from "chai";
import fc from "fast-check";
import {
  findCommand,
  FOUR_LETTER_COMMANDS,
  parseWhitelist,
} from "../../../../../src/server/admin/fourLetter/namesAndWhitelist.ts";
import { listRecordedFourLetterCommands } from "../../../../harness/golden.ts";

describe("findCommand", () => {
  it("recognizes all commands as big-endian 32-bit integers", () => {
    expect(FOUR_LETTER_COMMANDS).to.include.members(listRecordedFourLetterCommands("not-serving"));
    for (const command of FOUR_LETTER_COMMANDS)
      expect(findCommand(Buffer.from(command).readInt32BE())).to.equal(command);
  });

  it("recognizes the telnet interrupt sequence as a signed or unsigned integer", () => {
    expect(findCommand(0xfff4fffd)).to.equal("telnet close");
    expect(findCommand(0xfff4fffd | 0)).to.equal("telnet close");
  });

  it("does not recognize uppercase, reordered or truncated commands", () => {
    for (const text of ["RUOK", "kour", "ruo\n"])
      expect(findCommand(Buffer.from(text).readInt32BE()), text).to.equal(null);
    fc.assert(fc.property(fc.integer({ min: 0, max: 0xfffff }), (length) => findCommand(length) === null));
  });
});

describe("parseWhitelist", () => {
  const cases: [list: string | null, readOnly: boolean, enabled: string[]][] = [
    [null, false, ["srvr"]],
    ["", false, ["srvr"]],
    [" ruok , stat,", false, ["ruok", "srvr", "stat"]],
    ["ruok", true, ["isro", "ruok", "srvr"]],
    ["nope", false, ["nope", "srvr"]],
    ["ruok, *", false, [...FOUR_LETTER_COMMANDS, "telnet close"]],
  ];
  for (const [whitelist, isReadOnly, enabledCommands] of cases) {
    it(`parses ${whitelist === null ? "an unset whitelist" : `"${whitelist}"`}${isReadOnly ? " in read-only mode" : ""}`, () => {
      expect([...parseWhitelist(whitelist, isReadOnly)]).to.have.members(enabledCommands);
    });
  }
});
