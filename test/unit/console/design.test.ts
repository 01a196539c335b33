import { readdirSync, readFileSync } from "node:fs";
import { expect } from "chai";

const text = readFileSync(new URL("../../../src/console/design.css", import.meta.url), "utf8");

/** The light and dark value of each color, by name. */
const colours = new Map(
  Array.from(text.matchAll(/--([\w-]+): light-dark\(#(\w{6}), #(\w{6})\)/g), ([, name, ...pair]) => [
    name,
    pair,
  ]),
);

/** Relative luminance as defined by WCAG 2. */
function luminance(hex: string): number {
  const [r, g, b] = [0, 2, 4].map((at) => {
    const share = Number.parseInt(hex.slice(at, at + 2), 16) / 255;
    return share <= 0.040_45 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
}

function contrast(one: string, other: string): number {
  const [low, high] = [luminance(one), luminance(other)].sort((a, b) => a - b);
  return (high + 0.05) / (low + 0.05);
}

describe("the console's stylesheet", () => {
  it("has sufficient text contrast on every background in both themes", () => {
    const grounds = ["page", "surface", "hover", "accent-soft"];
    const pairs = [
      ...grounds.flatMap((ground) =>
        ["text", "text-soft", "text-faint", "accent"].map((ink) => [ink, ground]),
      ),
      ...["good", "warning", "bad"].map((ink) => [ink, `${ink}-soft`]),
      ["on-accent", "accent"],
    ];
    const weak = pairs.flatMap(([ink, ground]) =>
      [0, 1].flatMap((theme) => {
        const ratio = contrast(colours.get(ink)?.[theme] ?? "", colours.get(ground)?.[theme] ?? "");
        return ratio >= 4.5
          ? []
          : [`${ink} on ${ground}: ${ratio.toFixed(2)} in ${theme === 0 ? "light" : "dark"}`];
      }),
    );
    expect(weak).to.deep.equal([]);
  });

  it("supports any text size by avoiding fixed pixel heights above 16px", () => {
    const folder = new URL("../../../src/console/", import.meta.url);
    const sheets = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) =>
      name.endsWith(".css"),
    );
    const fixed = sheets.flatMap((name) =>
      Array.from(
        readFileSync(new URL(name, folder), "utf8").matchAll(/^\s*(?:min-|max-)?height: (\d+)px/gm),
        ([line, px]) => (Number(px) > 16 ? [`${name}: ${line.trim()}`] : []),
      ).flat(),
    );
    expect(fixed).to.deep.equal([]);
  });
});
