import { execFileSync } from "node:child_process";
import { expect } from "chai";

describe("the shell's stat output", () => {
  it("names time zones as zkCli does", () => {
    // The output of `new Date(ms).toString()` in Java 17, which zkCli prints.
    const dateByZone = {
      UTC: "Wed Jul 01 12:00:00 UTC 2026",
      "Asia/Shanghai": "Wed Jul 01 20:00:00 CST 2026",
      "Asia/Seoul": "Wed Jul 01 21:00:00 KST 2026",
      "Asia/Tokyo": "Wed Jul 01 21:00:00 JST 2026",
      "Europe/Berlin": "Wed Jul 01 14:00:00 CEST 2026",
      "America/Sao_Paulo": "Wed Jul 01 09:00:00 BRT 2026",
    };
    const moduleUrl = new URL("../../../src/cli/shell/zkCliCommands.ts", import.meta.url).href;
    // Use a child process, so that the time zone of other tests does not change.
    const script = `import(${JSON.stringify(moduleUrl)}).then(({ formatStat }) => {
      const ctime = ${Date.UTC(2026, 6, 1, 12)}n;
      for (process.env.TZ of ${JSON.stringify(Object.keys(dateByZone))})
        console.log(formatStat({ czxid: 0n, mzxid: 0n, pzxid: 0n, ephemeralOwner: 0n, ctime, mtime: ctime }));
    })`;
    const output = execFileSync(process.execPath, ["--import", "tsx", "-e", script], { encoding: "utf8" });
    expect(output.match(/^[cm]time = .*/gm)).to.deep.equal(
      Object.values(dateByZone).flatMap((date) => [`ctime = ${date}`, `mtime = ${date}`]),
    );
  });
});
