import { expect } from "chai";
import { readAssignments } from "../../../../src/server/config/envFileParser.ts";

describe("readAssignments", () => {
  function parseVariables(text: string): Record<string, string> {
    const env: Record<string, string> = { HOME: "/home/zk", EMPTY: "" };
    const { variables } = readAssignments(text, (name) => env[name]);
    return Object.fromEntries([...variables].map(([name, { value }]) => [name, value]));
  }

  const cases: [string, string, Record<string, string>][] = [
    ["plain and exported assignments", "A=1\nexport B=2 C=3\n", { A: "1", B: "2", C: "3" }],
    ["quotes", `A="x y"'  z'\\ q`, { A: "x y  z q" }],
    ["nested quotes", `A="-Da=\\"b c\\" -Dd='e'"`, { A: `-Da="b c" -Dd='e'` }],
    ["line continuations", `A="1 \\\n2"\nB=3\\\n4`, { A: "1 2", B: "34" }],
    ["variables", `A=$HOME/a\nA="$A:\${HOME}"\nB='$HOME'$NONE`, { A: "/home/zk/a:/home/zk", B: "$HOME" }],
    [
      "defaults",
      "A=${EMPTY:-1} B=${EMPTY-2} C=${NONE-3} D=${HOME:+4} E=${NONE:+5}",
      { A: "1", B: "", C: "3", D: "4", E: "" },
    ],
    [
      "assignments among comments, blank lines and semicolons",
      "# A=0\n\n  A=1 # x\nB=a#b ; C=3",
      { A: "1", B: "a#b", C: "3" },
    ],
    ["the last value if a variable is assigned more than once", "A=1\nA=2", { A: "2" }],
    [
      "only assignments outside conditionals",
      "if [ -n x ]; then\n  A=1\nfi\n[ -f y ] && B=2\nC=3",
      { C: "3" },
    ],
    [
      "only assignments outside functions and loops",
      "f() {\n  A=1\n}\nfor i in 1 2; do B=$i; done\nC=3",
      { C: "3" },
    ],
    ["nothing from an assignment that prefixes a command, such as A=1 java", "A=1 java", {}],
  ];
  for (const [name, text, expected] of cases) {
    it(`reads ${name}`, () => {
      expect(parseVariables(text)).to.deep.equal(expected);
    });
  }

  it("reports the commands that it skips, with their line numbers", () => {
    const { skippedCommands } = readAssignments(
      ". /etc/default/zk\necho hi\nif true; then\n  A=1\nfi\nulimit -n 9",
      () => undefined,
    );
    expect(skippedCommands).to.deep.equal([
      { line: 1, text: ". /etc/default/zk" },
      { line: 3, text: "if true" },
      { line: 4, text: "A=1" },
      { line: 6, text: "ulimit -n 9" },
    ]);
  });

  it("does not throw or hang on malformed shell syntax", () => {
    for (const text of [
      "A='",
      'A="',
      "A=$",
      "A=`x",
      "A=$(",
      "A=${",
      "A=\\",
      "&&",
      "}",
      "fi\nfi",
      "A=${B:-'x'}",
    ])
      expect(() => readAssignments(text, () => undefined), text).not.to.throw();
  });
});
