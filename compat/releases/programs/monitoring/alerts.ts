/* The names and severities of the alerts, which users route and silence by. */
import { readFileSync } from "node:fs";
import { parse } from "yaml";
import { flattenGroups, readBaseline, type Reference } from "../support/baseline.ts";
import { assertMatches, check, type Json } from "../support/checks.ts";
import { checkoutDir } from "../support/processes.ts";

const reference: Reference = readBaseline("reference");

await check("every alert keeps its name and severity", () => {
  const rules: Json[] = parse(
    readFileSync(`${checkoutDir}/deploy/monitoring/alerts.yml`, "utf8"),
  ).groups.flatMap((group: Json) => group.rules);
  assertMatches(
    flattenGroups(reference.alerts).filter(
      ([name, severity]) =>
        !rules.some(({ alert, labels }) => alert === name && labels.severity === severity),
    ),
    [],
  );
});
