// A property test: Java's Properties.store writes random configurations, and Zabra must read the same
// settings from them as ZooKeeper does. compat/faults/ensemble/compareSettings.ts runs it.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import fc from "fast-check";
import { loadConfig } from "../../../src/server/config/loadConfig.ts";
import { ZabraError } from "../../../src/util/zabraError.ts";

type Values = Readonly<Record<string, string>>;

/** Characters that Java escapes or trims, and that start none of Zabra's corrections. */
const plainChars = Array.from("abZ09._-+*?&(}|^=:#! é日\u00a0\u200b\u2013\u201c\uff12\ufffd😀");
/** Text that Zabra may correct or reject, but never silently. */
const correctedParts = [
  ...Array.from("\"';,~\\\t\n<>`%"),
  "${HOME}",
  "$HOME",
  " # ",
  " // ",
  "file:/",
  "C:\\",
];

const createText = (parts: readonly string[]): fc.Arbitrary<string> =>
  fc.array(fc.constantFrom(...parts), { maxLength: 8 }).map((chosen) => chosen.join(""));
/** Adds whitespace that ZooKeeper trims. */
const pad = (value: fc.Arbitrary<string | number>, before = ["", " ", "  ", "\t"]): fc.Arbitrary<string> =>
  fc
    .tuple(fc.constantFrom(...before), value, fc.constantFrom("", " ", "\t", "\r\n"))
    .map((parts) => parts.join(""));

function createSettings(extraParts: readonly string[]): fc.Arbitrary<Values> {
  const text = createText([...plainChars, ...extraParts]);
  const freeText = createText([...plainChars, ...correctedParts.filter((part) => !part.includes("$"))]);
  // A tab or line break at the end of a path is rejected, so only `extraParts` can put one there.
  const spaces = fc.constantFrom("", " ");
  const path = fc
    .tuple(spaces, text, spaces)
    .map(([before, name, after]) => `${before}/nonexistent/a${name}${after}`);
  const settings = fc.record({
    tickTime: pad(fc.integer({ min: 500, max: 5000 })),
    initLimit: pad(fc.constantFrom("10", "+7", "012")),
    syncLimit: pad(fc.constant(5)),
    maxClientCnxns: pad(fc.nat(500)),
    dataLogDir: path,
    "ssl.keyStore.location": path,
    "ssl.keyStore.password": pad(freeText),
    "ssl.ciphersuites": pad(text),
    "4lw.commands.whitelist": pad(fc.constantFrom("*", "srvr, ruok", "stat,conf")),
    "admin.commandURL": pad(text.map((name) => `/${name}`)),
  });
  return fc.tuple(settings, freeText, freeText).map(([values, name, value]) => ({
    ...values,
    [`sasl.user.u${name}z`]: `p${value}`,
    [`x${name}`]: value,
  }));
}

const members: fc.Arbitrary<Values> = fc
  .record({
    host: fc.constantFrom("127.0.0.1", "[::1]", "localhost"),
    role: fc.constantFrom("", ":participant"),
    client: fc.constantFrom(";", ";127.0.0.1:", ";[::1]:"),
    hasGroups: fc.boolean(),
  })
  .map(({ host, role, client, hasGroups }) => ({
    ...Object.fromEntries(
      [1, 2, 3].map((id) => [`server.${id}`, `${host}:288${id}:388${id}${role}${client}218${id}`]),
    ),
    ...(hasGroups ? { "group.1": "1:2", "group.2": "3", "weight.1": "2" } : {}),
  }));

const encodeLine = (command: string, file: string, values: Values): string =>
  [command, file, ...Object.entries(values).flat()]
    .map((field) => Buffer.from(field).toString("base64"))
    .join("\t");

function decodeLine(line: string): Values {
  const fields = line
    .split("\t")
    .slice(1)
    .map((field) => Buffer.from(field, "base64").toString());
  return Object.fromEntries(fields.flatMap((field, i) => (i % 2 === 0 ? [[field, fields[i + 1]]] : [])));
}

/** Ignores the order of the lines, and that Java spells IPv6 addresses in full. */
const normalizeMembers = (text = ""): string =>
  text.replaceAll("0:0:0:0:0:0:0:1", "::1").trim().split("\n").sort().join("\n");

/** Returns Zabra's effective settings under the names that StoreAndParse.java uses, and its warnings. */
function readWithZabra(file: string): { values: Values; warnings: readonly string[] } {
  const { config, properties, warnings } = loadConfig({ file, env: { HOME: "/home/zoe" }, isReadOnly: true });
  const values = {
    ...Object.fromEntries(Array.from(properties, ([name, { value }]) => [name, value])),
    ...Object.fromEntries(
      (["tickTime", "initLimit", "maxClientCnxns"] as const).map((name) => [
        name,
        config.source.effective.get(name)?.value ?? "",
      ]),
    ),
    dataDir: resolve(config.disk.dataDir),
    dataLogDir: resolve(config.disk.dataLogDir),
    clientPort: String(config.network.clientAddress?.port),
    members: normalizeMembers(config.ensemble?.config.text),
  };
  return { values, warnings };
}

/**
 * Compares `count` files without the syntax that Zabra corrects, which must agree exactly, and `count` files
 * with it, in which each difference needs a warning or an error that names the line.
 */
export function compareStoredFiles(directory: string, classPath: string, seed: number, count: number): void {
  const cases = [[], correctedParts].flatMap((extraParts) =>
    fc
      .sample(fc.tuple(createSettings(extraParts), members, fc.boolean(), createText(Array.from("a =:!"))), {
        seed,
        numRuns: count,
      })
      .map((sample) => ({ sample, mayDiffer: extraParts.length > 0 })),
  );
  const getFile = (index: number): string => join(directory, `stored-${index}.cfg`);
  const input = cases.flatMap(({ sample: [settings, memberLines, isDynamic, name] }, index) => {
    const dataDir = join(directory, `data${name}${index}`);
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, "myid"), "2\n");
    const dynamicConfigFile = join(dataDir, "members");
    const values = { ...settings, dataDir, ...(isDynamic ? { dynamicConfigFile } : memberLines) };
    return [encodeLine("store", dynamicConfigFile, memberLines), encodeLine("parse", getFile(index), values)];
  });
  const source = fileURLToPath(new URL("StoreAndParse.java", import.meta.url));
  const output = execFileSync("java", ["-XX:TieredStopAtLevel=1", "-cp", classPath, source], {
    input: input.join("\n"),
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  const results = output.split("\n").filter((line) => line.startsWith("settings\t"));
  expect(results).to.have.length(cases.length);
  for (const [index, line] of results.entries()) {
    const expected = decodeLine(line);
    compareFile(
      getFile(index),
      { ...expected, members: normalizeMembers(expected["members"]) },
      cases[index].mayDiffer,
    );
  }
}

function compareFile(file: string, expected: Values, mayDiffer: boolean): void {
  try {
    const { values, warnings } = readWithZabra(file);
    for (const [name, value] of Object.entries(expected)) {
      const correction = `interpreting ${name.replace(/^zookeeper\./, "")}=`;
      if (mayDiffer && warnings.some((warning) => warning.includes(correction))) continue;
      expect(values[name], `${file}: ${name}`).to.equal(value);
    }
  } catch (error) {
    if (!mayDiffer || !(error instanceof ZabraError)) throw error;
    expect(error.message).to.match(/ line \d+: .*: (cannot expand|unsupported syntax|found another setting)/);
  }
}
