import { OpCode } from "../../../protocol/opcodes.ts";
import { decodeAcl } from "../../client/operationCodec.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { awaitWrite } from "./errors.ts";
import { checkPath, checkReadPath, runZnodeCommand, toJsonStat } from "./runZnodeCommand.ts";
import { parseAclArgument, printWriteResult } from "./writeCommands.ts";

export function runGetAcl(args: ArgumentsOf<"get-acl">): Promise<number> {
  const path = checkReadPath(args.positionals[0]);
  return runZnodeCommand("get-acl", args, async ({ session, output }) => {
    const client = await session.getClient();
    const { acl: entries, stat } = await client.request(OpCode.getACL, path, {
      path: client.toServerPath(path),
    });
    const acl = decodeAcl(entries);
    output.printResult({ path, acl, stat: toJsonStat(stat) }, () =>
      acl.map(({ scheme, id, perms }) => `${scheme}:${id}:${perms}`).join(","),
    );
  });
}

export function runSetAcl(args: ArgumentsOf<"set-acl">): Promise<number> {
  const path = checkPath(args.positionals[0]);
  const acl = parseAclArgument(args.positionals[1], "ACL");
  return runZnodeCommand("set-acl", args, async ({ session, output }) => {
    const client = await session.getClient();
    const record = { path: client.toServerPath(path), acl, version: args.values.ifVersion ?? -1 };
    const { stat } = await awaitWrite(client.request(OpCode.setACL, path, record));
    if (output.isJson) printWriteResult(output, { path, stat: toJsonStat(stat) });
  });
}
