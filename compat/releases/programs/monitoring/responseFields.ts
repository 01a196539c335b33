/* The fields, types and labels that the AdminServer, /metrics and the four-letter commands report in each role. */
import { readBaseline } from "../support/baseline.ts";
import { assertMatches, check, checkOrAbort } from "../support/checks.ts";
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
import { extractArchive } from "../support/storedData.ts";

/** Fields by role, kind and name. The role `all` has the fields that every role reports. */
type Recording = Record<string, Record<ResponseKind, Record<string, string>>>;

const recorded: Recording = readBaseline("response-fields");

function assertFields(actual: ResponseFields, role: string, kind: ResponseKind): void {
  const missing = [...Object.entries(recorded.all[kind]), ...Object.entries(recorded[role][kind])].flatMap(
    ([name, fields]) =>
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

const fields = await checkOrAbort("a standalone server responds to every query", () =>
  collectResponseFields(server),
);

for (const kind of responseKinds)
  await check(`a standalone server keeps its ${labels[kind]} fields`, () =>
    assertFields(fields, standaloneRole, kind),
  );

await server.stop();

const members = await serveEnsemble(extractArchive("release2/ensemble"), ports);

for (const member of members) {
  const memberFields = await collectResponseFields(member);
  for (const kind of responseKinds)
    await check(`the ${member.role} keeps its ${labels[kind]} fields`, () =>
      assertFields(memberFields, member.role, kind),
    );
}

await stopAll(members);
