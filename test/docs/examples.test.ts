import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import { commands, type CommandName } from "../../src/cli/arguments/commandTable.ts";
import { getCommandHelp } from "../../src/cli/arguments/help.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const readText = (file: string): string => readFileSync(join(root, file), "utf8");

interface Coverage {
  /** The checks that take examples from the page and run them. Each must mention the page. */
  readonly checks?: readonly string[];
  /** The reason why no check runs the page's code blocks. */
  readonly reason?: string;
}

const manualCheck: Coverage = { checks: ["compat/deployments/manual/check.ts"] };
const clientExamples: Coverage = { checks: ["test/client-library/docExamples.test.ts"] };
const testingGuide: Coverage = { checks: ["compat/tools/testing/guide.ts"] };
const declarations: Coverage = {
  reason: "The blocks are type declarations that are generated from the source.",
};

/** The checks under compat/deployments/containers run for a release, because they need a container engine. */
const coverageByPage: Readonly<Record<string, Coverage>> = {
  "README.md": manualCheck,
  "deploy/chart/README.md": {
    checks: [
      "compat/deployments/containers/chartExamples.ts",
      "compat/deployments/containers/chartOperations.ts",
      "compat/deployments/containers/installExamples.ts",
    ],
  },
  "docs/backup.md": { checks: ["compat/deployments/manual/backup.ts"] },
  "docs/client.md": clientExamples,
  "docs/client/recipes.md": clientExamples,
  "docs/client/worker-service.md": { checks: ["test/client-library/workerService.test.ts"] },
  "docs/compatibility.md": { reason: "The commands start checks, which scripts/checks/table.mjs lists." },
  "docs/configuration.md": manualCheck,
  "docs/console.md": manualCheck,
  "docs/containers.md": { checks: ["compat/deployments/containers/installExamples.ts"] },
  "docs/deploying.md": {
    checks: [
      "compat/deployments/deploy/manual.ts",
      "compat/deployments/containers/compose.ts",
      "compat/deployments/containers/installExamples.ts",
    ],
  },
  "docs/design/simulator.md": { reason: "The command is the check `simulator` in .ci/run." },
  "docs/disaster-recovery.md": {
    checks: ["compat/deployments/manual/backup.ts", "compat/deployments/containers/disasterRecovery.ts"],
  },
  "docs/embedding.md": {
    checks: ["test/client-library/docExamples.test.ts", "test/docs/permissionModel.test.ts"],
  },
  "docs/getting-started.md": manualCheck,
  "docs/installing.md": { checks: ["compat/deployments/containers/installExamples.ts"] },
  "docs/kubernetes.md": { checks: ["compat/deployments/containers/chartExamples.ts"] },
  "docs/local-ensemble.md": manualCheck,
  "docs/logging.md": manualCheck,
  "docs/membership.md": { checks: ["compat/deployments/manual/membership.ts"] },
  "docs/migrating.md": { checks: ["compat/deployments/manual/migrating.ts"] },
  "docs/monitoring/README.md": manualCheck,
  "docs/observing.md": manualCheck,
  "docs/production.md": manualCheck,
  "docs/reference/cli.md": {
    reason: "The examples name the reader's files and hosts. test/unit/cli/help.test.ts parses each of them.",
  },
  "docs/reference/debian-package.md": { checks: ["compat/deployments/containers/installExamples.ts"] },
  "docs/reference/installation.md": { checks: ["compat/deployments/deploy/manual.ts"] },
  "docs/reference/javascript-api/client.md": declarations,
  "docs/reference/javascript-api/protocol.md": declarations,
  "docs/reference/javascript-api/testing.md": declarations,
  "docs/reference/javascript-api/zabra.md": declarations,
  "docs/reference/kubernetes.md": {
    checks: [
      "compat/deployments/containers/chartExamples.ts",
      "compat/deployments/containers/copiedVolumes.ts",
    ],
  },
  "docs/reference/migration.md": {
    checks: ["compat/deployments/manual/migrating.ts", "compat/deployments/containers/compareExample.ts"],
  },
  "docs/reference/test-api.md": testingGuide,
  "docs/reliability.md": { reason: "The commands start checks, which scripts/checks/table.mjs lists." },
  "docs/securing.md": { checks: ["compat/deployments/manual/securing.ts"] },
  "docs/shell.md": manualCheck,
  "docs/sizing.md": { checks: ["compat/deployments/manual/sizing.ts"] },
  "docs/testing.md": {
    checks: ["compat/tools/testing/guide.ts", "compat/tools/testing/testcontainers.ts"],
  },
  "docs/testing/client-bugs.md": testingGuide,
  "docs/testing/curator.md": { checks: ["compat/tools/testing/java/artifacts.ts"] },
  "docs/testing/parallel.md": {
    checks: ["compat/tools/testing/guide.ts", "compat/deployments/package/check.ts"],
  },
  "docs/troubleshooting.md": {
    checks: ["compat/deployments/manual/check.ts", "test/docs/sessionExpiry.test.ts"],
  },
  "docs/upgrading.md": manualCheck,
};

function listPages(): string[] {
  const docsPages = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" })
    .map((name) => `docs/${name.replaceAll("\\", "/")}`)
    .filter((file) => file.endsWith(".md"));
  return ["README.md", "deploy/chart/README.md", ...docsPages];
}

function listExamples(page: string): string[] {
  const blocks = readText(page).matchAll(/^ *```(?:sh|js|ts|python|java|go)\r?\n([^]*?)^ *```/gm);
  return Array.from(blocks, ([, text]) => text);
}

describe("the examples in the manual", () => {
  const entries = Object.entries(coverageByPage);

  it("have an entry in the coverage table for each page", () => {
    const pagesWithExamples = listPages().filter((page) => listExamples(page).length > 0);
    expect(Object.keys(coverageByPage).toSorted()).to.deep.equal(pagesWithExamples.toSorted());
  });

  it("have a check or a reason for each page", () => {
    const uncovered = entries.filter(([, { checks = [], reason }]) => checks.length === 0 && !reason);
    expect(uncovered).to.deep.equal([]);
  });

  it("are run by checks that mention their page", () => {
    const unrelatedChecks = entries.flatMap(([page, { checks = [] }]) => {
      // The path is a whole string, a string relative to docs/, or the end of a template literal.
      const mentions = [`"${page}"`, `"${page.replace(/^docs\//, "")}"`, `}${page}\``];
      return checks
        .filter((file) => !mentions.some((mention) => readText(file).includes(mention)))
        .map((file) => `${page}: ${file}`);
    });
    expect(unrelatedChecks).to.deep.equal([]);
  });

  it("are, in the command-line reference, the examples that the tests of the help parse", () => {
    const documented = listExamples("docs/reference/cli.md").flatMap(
      (text) => text.match(/^[^#\s].*/gm) ?? [],
    );
    const parsed = [undefined, ...(Object.keys(commands) as CommandName[])].flatMap((name) =>
      getCommandHelp(name).examples.map(([, commandLine]) => commandLine),
    );
    expect(documented).to.have.members(parsed);
  });
});
