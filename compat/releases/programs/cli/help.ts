/* The commands and options that `--help` lists. */
import { assertMatches, release1, release2, release3, release4, type Release } from "../support/checks.ts";
import { run, type CommandResult } from "../support/processes.ts";
import { documentedReleases, splitNames, type NameGroups } from "../support/storedData.ts";

const tlsAndAuth = "--tls --ca --cert --key --auth --auth-file --client-configuration";
const connection = `--server --timeout --read-only ${tlsAndAuth}`;
const kerberos = "--kerberos --principal --keytab --server-principal";

const helpByCommand: Record<string, Promise<CommandResult>> = {};

function getHelp(command: string): Promise<CommandResult> {
  return (helpByCommand[command] ??= run([...splitNames(command).slice(1), "--help"]));
}

async function assertHelp(command: string, names: string): Promise<void> {
  const { code, stdout } = await getHelp(command);
  assertMatches(
    { code, missing: splitNames(names).filter((name) => !stdout.includes(name)) },
    { code: 0, missing: [] },
    command,
  );
}

async function checkHelp(release: Release, namesByCommand: NameGroups): Promise<void> {
  for (const [command, names] of Object.entries(namesByCommand))
    await release.check(`${command} --help lists its arguments`, () => assertHelp(command, names));
}

await checkHelp(release1, {
  zabra:
    "--port --host --data-dir --memory --check-config --print-config --log-level --version --help " +
    "ensemble bench txnlog snapshot version",
  "zabra ensemble": "--port --data-dir size --help",
  "zabra bench":
    "--server --connections --outstanding --seconds --warm-up --bytes --json " +
    "works get exists children set create mix multi --help",
  "zabra txnlog": "--json files --help",
  "zabra snapshot": "--json files --help",
});

await release2.check("--help describes healthcheck, purge and status", async () => {
  await assertHelp("zabra", "healthcheck purge status");
  await assertHelp("zabra healthcheck", "--live --host --port --help");
  await assertHelp("zabra purge", "dataLogDir dataDir -n --help");
  await assertHelp("zabra status", "zoo.cfg --help");
});

await checkHelp(release3, {
  "zabra backup": `--from --logs --gzip --keep --keep-days --every ${connection}`,
  "zabra restore": `--path --time --zxid --logs --yes --sequence-max ${connection}`,
  "zabra export": `--path --output --time --zxid --logs ${connection}`,
  "zabra import": `--yes --sequence-max ${connection}`,
  "zabra dev": "--servers --port --control-port --clock --chaos --host --token",
  "zabra doctor": "--logs --json --repair --yes --server --auth",
  "zabra shell": `${connection} --json --help`,
});

await checkHelp(release4, {
  zabra: "observe console",
  "zabra shell": kerberos,
  "zabra backup": `--quiet ${kerberos}`,
  "zabra restore": kerberos,
  "zabra export": kerberos,
  "zabra import": kerberos,
  "zabra console": `--port --read --for --timeout --read-only ${tlsAndAuth} ${kerberos}`,
  "zabra observe":
    "--data-dir --port --admin-port --host --for --max-snapshot --server --id --config " +
    `--admin-servers ${tlsAndAuth}`,
});

for (const { release, reference } of documentedReleases)
  for (const [command, flags] of Object.entries(reference.options))
    await release.check(`${command} --help lists every documented option`, async () => {
      const { code, stdout } = await getHelp(command);
      assertMatches(
        [code, splitNames(flags).filter((flag) => !stdout.split(/[^\w-]+/).includes(flag))],
        [0, []],
      );
    });
