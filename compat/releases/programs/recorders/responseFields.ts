/* Records response-fields.json: the monitoring fields common to all roles, and those specific to each. */
import { reserveStoredPorts } from "../support/ports.ts";
import { stopAll, workDir, writeFile } from "../support/processes.ts";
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

const ports = await reserveStoredPorts("release2");
const server = await serveMonitored(extractArchive("release2/standalone", `${workDir}/standalone`), ports);
const members = await serveEnsemble(extractArchive("release2/ensemble"), ports);
const fieldsByRole: Record<string, ResponseFields> = {
  [standaloneRole]: await collectResponseFields(server),
};
for (const member of members) fieldsByRole[member.role] = await collectResponseFields(member);
await stopAll([server, ...members]);

const roles = Object.keys(fieldsByRole);
const recording: Record<string, Record<ResponseKind, Record<string, string>>> = {};
for (const role of ["all", ...roles]) recording[role] = { words: {}, commands: {}, metrics: {} };
for (const role of roles)
  for (const kind of responseKinds)
    for (const [name, fields] of Object.entries(fieldsByRole[role][kind])) {
      const common = fields.filter((field) =>
        roles.every((other) => fieldsByRole[other][kind][name]?.includes(field)),
      );
      const specific = fields.filter((field) => !common.includes(field));
      if (common.length > 0) recording.all[kind][name] = common.join(fieldSeparator);
      if (specific.length > 0) recording[role][kind][name] = specific.join(fieldSeparator);
    }
writeFile(`${process.argv[3]}/response-fields.json`, `${JSON.stringify(recording, null, 1)}\n`);
