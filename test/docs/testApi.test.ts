import { readFileSync } from "node:fs";
import { expect } from "chai";
import { opNames } from "../../src/testing/cluster/faults.ts";
import { startTestServer, testServerAt, type TestServer } from "../../src/testing/startTestServer.ts";

const readText = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const page = readText("docs/reference/test-api.md");
const [mainText, helpersText] = page.split("\n## Language helpers\n");

/** Members that are marked `@internal`, and are therefore missing from the package's type declarations. */
const internalMembers = ["constructor", "setFaultController", "ensureRoot", "state", "isPartitionedFrom"];

/** Returns the names of an object's public properties and methods, including inherited ones. */
function listMembers(target: object): string[] {
  if (target === Object.prototype) return [];
  const names = Object.getOwnPropertyNames(target).filter((name) => !internalMembers.includes(name));
  return [...names, ...listMembers(Object.getPrototypeOf(target))];
}

/** Returns the names that no code span in `text` mentions as a property or method. */
function findMissingMembers(names: readonly string[], text: string): string[] {
  return names.filter((name) => !new RegExp(`[\`.]${name}[\`(]`).test(text));
}

/** Returns the first cell of each row in the table whose first column has the given heading. */
function listFirstCells(heading: string): string[] {
  const [table] = page.slice(page.indexOf(`\n| ${heading} |`)).split("\n\n");
  return Array.from(table.matchAll(/^\| `([^`]+)` \|/gm), ([, cell]) => cell).filter(
    (cell) => `\`${cell}\`` !== heading,
  );
}

describe("docs/reference/test-api.md", () => {
  let server: TestServer;
  before(async () => {
    server = await startTestServer();
  });
  after(() => server.stop());

  /** Returns the valid alternatives that the server suggests when it rejects a fault definition. */
  async function listAlternatives(definition: object): Promise<string[]> {
    const response = await fetch(`${server.control}/faults`, {
      method: "POST",
      body: JSON.stringify(definition),
    });
    const { error } = (await response.json()) as { error: string };
    const [, alternatives = ""] = /; use (.*), as in/.exec(error) ?? [];
    return alternatives.split(/, | or /);
  }

  it("lists every method and property of servers, spaces and server handles", async () => {
    const remoteServer = await testServerAt(server.control);
    const targets = [
      server,
      await server.space(),
      server.server(1),
      remoteServer,
      await remoteServer.space(),
    ];
    expect(findMissingMembers(targets.flatMap(listMembers), mainText)).to.deep.equal([]);
  });

  it("lists exactly the routes of the control API", async () => {
    const { error } = (await (await fetch(`${server.control}/unknown`)).json()) as { error: string };
    const routes = error.split("available endpoints are ")[1].split(", ");
    const documentedRoutes = page.matchAll(/\| `((?:GET|POST|PUT|DELETE) [^`]+)` \|/g);
    expect(Array.from(documentedRoutes, ([, route]) => route)).to.have.members(routes);
  });

  it("lists exactly the kinds of fault", async () => {
    expect(listFirstCells("`do`")).to.have.members(await listAlternatives({ do: "unknown" }));
  });

  it("lists exactly the fields of a fault", async () => {
    const fields = (await listAlternatives({ unknown: 1 })).filter((name) => name !== "on");
    const filters = await listAlternatives({ do: "reset", on: { unknown: 1 } });
    expect(listFirstCells("Field")).to.have.members([...fields, ...filters.map((name) => `on.${name}`)]);
  });

  it("lists exactly the operations that a fault can match", () => {
    const [, sentence = ""] = /`on\.op` is one of ([^.]*)\./.exec(page) ?? [];
    expect(Array.from(sentence.matchAll(/`([^`]+)`/g), ([, name]) => name)).to.have.members(opNames);
  });

  const helpers = [
    ["python/zabra_server.py", /^ {4}def ([a-z]\w*)\(self/gm],
    ["java/ZabraServer.java", /^ +public (?!.*void (?:before|after))(?:static )?[\w<>, ]+ (\w+)\(/gm],
    ["go/zabraserver.go", /^func (?:\(.*?\) )?([A-Z]\w*)\(/gm],
  ] as const;
  helpers.forEach(([file, methodPattern], index) => {
    it(`lists every method of integrations/${file}`, () => {
      const methods = Array.from(
        readText(`integrations/${file}`).matchAll(methodPattern),
        ([, name]) => name,
      );
      const column = helpersText.split("\n").map((row) => row.split("|")[index + 2] ?? "");
      expect(methods).not.to.deep.equal([]);
      expect(findMissingMembers(methods, column.join("\n"))).to.deep.equal([]);
    });
  });
});
