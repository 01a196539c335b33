/* The names and severities of the alerts, which users route and silence by. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { assertMatches, release2, release3, release4, type Json, type Release } from "../support/checks.ts";
import { checkoutDir } from "../support/processes.ts";
import { documentedReleases, flattenGroups } from "../support/storedData.ts";

async function checkAlerts(
  release: Release,
  path: string,
  severities: Record<string, string>,
): Promise<void> {
  const rules = readFileSync(join(checkoutDir, path), "utf8").split("- alert: ");
  for (const [name, severity] of Object.entries(severities))
    await release.check(`${name} has severity ${severity}`, () => {
      const rule = rules.find((text) => text.startsWith(`${name}\n`));
      assertMatches(rule?.includes(`severity: ${severity}`), true, rule);
    });
}

await checkAlerts(release2, "docs/monitoring/alerts.yml", {
  ZooKeeperDown: "page",
  ZooKeeperNotReady: "page",
  ZooKeeperNoLeader: "page",
  ZooKeeperFollowerMissing: "ticket",
  ZooKeeperElections: "ticket",
  ZooKeeperSlowDisk: "ticket",
  ZooKeeperSlowWrites: "page",
  ZooKeeperRequestsWait: "ticket",
  ZooKeeperRefusesClients: "ticket",
  ZooKeeperFilesRunOut: "page",
  ZooKeeperHeapFull: "page",
  ZooKeeperTreesDiffer: "page",
});

await checkAlerts(release3, "docs/monitoring/alerts.yml", {
  ZooKeeperCertificateEnds: "ticket",
  ZooKeeperCertificateExpired: "page",
});

await checkAlerts(release4, "deploy/monitoring/alerts.yml", { ZooKeeperRepaired: "ticket" });

for (const { release, reference } of documentedReleases)
  await release.check("every alert keeps its name and severity", () => {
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
