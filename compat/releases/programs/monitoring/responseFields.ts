/* The fields, types and labels that the AdminServer, /metrics and mntr report in each role. */
import { assertMatches, release2, release6, type Release } from "../support/checks.ts";
import { reserveStoredPorts } from "../support/ports.ts";
import { stopAll, workDir } from "../support/processes.ts";
import {
  collectResponseFields,
  fieldSeparator,
  responseKinds,
  standaloneRole,
  type ResponseFields,
  type ResponseKind,
} from "../support/responseFields.ts";
import { serveEnsemble, serveMonitored } from "../support/servers.ts";
import { extractArchive, readStoredText } from "../support/storedData.ts";

/** Fields by role, kind and name. The role `all` has the fields that every role reports. */
type Recording = Record<string, Record<ResponseKind, Record<string, string>>>;

function readRecording({ name }: Release): Recording {
  return JSON.parse(readStoredText(`${name}/response-fields.json`));
}

function assertFields(
  release: Release,
  actual: ResponseFields,
  role: string,
  kind: ResponseKind,
  onlyName?: string,
): void {
  const recorded = readRecording(release);
  const missing = [...Object.entries(recorded.all[kind]), ...Object.entries(recorded[role][kind])]
    .filter(([name]) => onlyName === undefined || name === onlyName)
    .flatMap(([name, fields]) =>
      fields
        .split(fieldSeparator)
        .filter((field) => !actual[kind][name]?.includes(field))
        .map((field) => `${name}: ${field}`),
    );
  assertMatches(missing, [], "missing fields");
}

const labels = { commands: "AdminServer", metrics: "metric", words: "four-letter" };
const ports = await reserveStoredPorts("release2");
const server = await serveMonitored(extractArchive("release2/standalone", `${workDir}/standalone`), ports);

const fields = await release2.checkOrAbort("a standalone server responds to every query", () =>
  collectResponseFields(server),
);

const recorded = readRecording(release2);
for (const command of Object.keys({ ...recorded.all.commands, ...recorded[standaloneRole].commands }))
  await release2.check(`/commands/${command} keeps its fields`, () =>
    assertFields(release2, fields, standaloneRole, "commands", command),
  );

await release2.check("/metrics keeps its names, types and labels", () =>
  assertFields(release2, fields, standaloneRole, "metrics"),
);

await release2.check("mntr keeps its fields", () => assertFields(release2, fields, standaloneRole, "words"));

for (const kind of responseKinds)
  await release6.check(`a standalone server keeps its ${labels[kind]} fields`, () =>
    assertFields(release6, fields, standaloneRole, kind),
  );

await server.stop();

const members = await serveEnsemble(extractArchive("release2/ensemble"), ports);

for (const member of members) {
  const memberFields = await collectResponseFields(member);
  for (const release of [release2, release6])
    for (const kind of responseKinds)
      await release.check(`the ${member.role} keeps its ${labels[kind]} fields`, () =>
        assertFields(release, memberFields, member.role, kind),
      );
}

await stopAll(members);
