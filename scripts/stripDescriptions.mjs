// Removes the `description` fields of declarations from the bundles. Only the generators of the reference
// pages read them, so a server should not spend startup time or memory on them.
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseAst } from "rolldown/parseAst";

function listModules(dir) {
  return readdirSync(new URL(`../${dir}`, import.meta.url))
    .filter((file) => file.endsWith(".ts"))
    .map((file) => `${dir}/${file}`);
}

/** The modules that lose their `description` fields. Bundled code must not read these fields. */
export const declarationModules = [
  "src/cli/observe/metrics.ts",
  "src/core/metrics/metricTable.ts",
  ...listModules("src/server/admin/commands"),
  "src/server/admin/fourLetter/namesAndWhitelist.ts",
  "src/server/admin/prometheus/metricTable.ts",
  ...listModules("src/server/config/settings"),
].map((path) => fileURLToPath(new URL(`../${path}`, import.meta.url)));

/** Returns the parts of a string literal or of literals joined with `+`. Any other expression gives null. */
function getLiterals(node) {
  if (node.type === "BinaryExpression" && node.operator === "+")
    return [node.left, node.right].flatMap(getLiterals);
  return [node.type === "Literal" && typeof node.value === "string" ? node.value : null];
}

/**
 * Returns the `description` fields of a module's object literals in source order. Each range includes the
 * comma after the field. Throws if a description is computed, because its parts would stay in the bundle.
 */
export function findDescriptions(code, path) {
  const descriptions = [];
  const visit = (node) => {
    if (node === null || typeof node !== "object") return;
    if (node.type !== "ObjectExpression") return Object.values(node).forEach(visit);
    for (const [index, property] of node.properties.entries()) {
      if (property.computed || (property.key?.name ?? property.key?.value) !== "description") {
        visit(property);
        continue;
      }
      const { start, value } = property;
      const literals = getLiterals(value);
      if (literals.includes(null)) {
        const line = code.slice(0, start).split("\n").length;
        throw new Error(`${path}:${line}: the description is computed; use string literals, joined with +`);
      }
      descriptions.push({ start, end: node.properties[index + 1]?.start ?? node.end - 1, literals });
    }
  };
  visit(parseAst(code, { lang: "ts" }, path));
  return descriptions;
}

/** Returns the source of a module without its `description` fields. */
export function stripDescriptions(code, path) {
  return findDescriptions(code, path).reduceRight(
    (rest, { start, end }) => rest.slice(0, start) + rest.slice(end),
    code,
  );
}

export const stripDescriptionsPlugin = {
  name: "strip-descriptions",
  transform: (code, id) => (declarationModules.includes(id) ? stripDescriptions(code, id) : null),
};
