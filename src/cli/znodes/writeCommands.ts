import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { CreateMode, Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL, CreateRequest, Stat } from "../../../protocol/records/client.ts";
import { toServerPath } from "../../client/chroot.ts";
import { ConnectionLossError, NoAuthError, NodeExistsError, NoNodeError } from "../../client/errors.ts";
import { ignoreError } from "../../client/ignoreError.ts";
import { decodeAcl } from "../../client/operationCodec.ts";
import { creatorAllEntry } from "../../client/subtree/batchOps.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { findDigestProblem } from "../arguments/digestAcl.ts";
import { CliError } from "../shell/errors.ts";
import type { ShellOutput } from "../shell/output.ts";
import type { RawClient } from "../shell/rawClient.ts";
import { parseAcl } from "../shell/zkCliCommands.ts";
import { printMessage } from "../terminal/progress.ts";
import { deleteSubtree, deleteZnode } from "./deleteSubtree.ts";
import { awaitWrite, ZnodeExitCode } from "./errors.ts";
import { hasRedirectedInput, readValue } from "./readValue.ts";
import { checkPath, runZnodeCommand, toJsonStat } from "./runZnodeCommand.ts";

const emptyValue = new Uint8Array(0);

/** Prints the path, or all fields as JSON. If that fails, says that the write must not be repeated. */
export function printWriteResult(
  output: ShellOutput,
  result: { path: string; [field: string]: unknown },
): void {
  process.stdout.once("error", (error) => {
    if (getErrorCode(error) !== "EPIPE")
      printMessage(`zabra: the write to ${escapeInvisible(result.path)} has succeeded; do not repeat it`);
  });
  output.printResult(result, () => result.path);
}

export async function runSet(args: ArgumentsOf<"set">): Promise<number> {
  const path = checkPath(args.positionals[0]);
  const { create, ifVersion } = args.values;
  if (create && ifVersion !== undefined)
    throw new ZabraError("both --create and --if-version were specified", "specify only one of them");
  if (!create && args.explicitValues.acl !== undefined)
    throw new ZabraError("--acl applies only to a new znode", "add --create, or use zabra set-acl");
  const acl = parseAclArgument(args.values.acl, "--acl");
  const data = await readValue(args);
  if (data === undefined)
    throw new ZabraError(
      "missing value",
      'specify it after the path ("" for an empty value), with --file, or as - to read standard input',
    );
  return runZnodeCommand("set", args, async ({ session, output }) => {
    const client = await session.getClient();
    const record = { path: client.toServerPath(path), data, version: ifVersion ?? -1 };
    const stat = create
      ? await createOrSet(client, path, data, acl)
      : (await awaitWrite(client.request(OpCode.setData, path, record))).stat;
    if (output.isJson) printWriteResult(output, { path, stat: toJsonStat(stat) });
  });
}

/** Creates missing parents as `create -p` does, because the library's parents could lock the creator out. */
function createOrSet(client: RawClient, path: string, data: Uint8Array, acl: ACL[]): Promise<Stat> {
  // The library would wait for a new connection without a limit.
  const controller = new AbortController();
  client.zk.on("connecting", () => controller.abort(new ConnectionLossError(path)));
  const options = { acl: decodeAcl(acl), signal: controller.signal };
  const write = () => awaitWrite(client.zk.createOrSet(path, data, options));
  return createWithParents(client, client.toServerPath(path), write, acl);
}

export async function runCreate(args: ArgumentsOf<"create">): Promise<number> {
  const { parents, sequential, ephemeral } = args.values;
  if (ephemeral)
    throw new ZabraError(
      "an ephemeral znode would be deleted as soon as this command exits",
      "start zabra shell, run create -e there, and leave the shell open",
    );
  const path = checkPath(args.positionals[0], sequential);
  const acl = parseAclArgument(args.values.acl, "--acl");
  const value = await readValue(args);
  // The input may belong to a loop such as `while read path`, or may be meant as the value.
  if (value === undefined && hasRedirectedInput())
    throw new ZabraError(
      "missing value, although standard input is redirected",
      'add - after the path to read the input, or "" for an empty value',
    );
  const data = value ?? emptyValue;
  const flags = sequential ? CreateMode.PERSISTENT_SEQUENTIAL : CreateMode.PERSISTENT;
  return runZnodeCommand("create", args, async ({ session, output }) => {
    const client = await session.getClient();
    const record = { path: toServerPath(path, client.chroot, sequential), data, acl, flags };
    const create = () => awaitWrite(client.request(OpCode.create2, path, record));
    const creation = parents ? createWithParents(client, record.path, create, acl) : create();
    const response = await creation.catch((error: unknown) => {
      if (!(error instanceof NoNodeError)) throw error;
      const parent = describePath(client, getParentPath(record.path));
      throw new CliError(`${path}: the parent ${parent} does not exist; add -p to create it`, {
        exitCode: ZnodeExitCode.NO_NODE,
      });
    });
    const createdPath = client.toClientPath(response.path ?? record.path);
    printWriteResult(output, { path: createdPath, stat: toJsonStat(response.stat) });
  });
}

/** Parses an ACL as the shell does, but rejects the invalid entries that the shell skips. */
export function parseAclArgument(text: string, name: string): ACL[] {
  const warn = (problem: string): never => {
    throw new ZabraError(`invalid ${name}: ${problem}`, "use entries such as world:anyone:r");
  };
  // The commas in a distinguished name do not separate entries. No argument contains a null character.
  const maskedText = text.replace(/(?<=^|,)x509:[^:]*/g, (id) => id.replaceAll(",", "\0"));
  const acl = parseAcl(maskedText, { warn }).map(({ id, perms }) => ({
    id: { ...id, id: id.id?.replaceAll("\0", ",") ?? null },
    perms,
  }));
  const problem = findDigestProblem(acl);
  if (problem !== null) throw new ZabraError(`invalid ${name}: ${problem.reason}`, problem.hint);
  if (acl.length === 0) warn("no entries");
  return acl.some(({ perms }) => perms !== 0)
    ? acl
    : warn("no entry grants a permission, which locks everyone out");
}

/** Returns a server's path as the user knows it. The chroot and its ancestors have no path for the client. */
function describePath(client: RawClient, serverPath: string): string {
  return serverPath.length > client.chroot.length
    ? client.toClientPath(serverPath)
    : `${serverPath} (needed for the chroot of the connect string)`;
}

/**
 * Calls `create`, and creates the parent for as long as it is missing. Other clients may create or delete the
 * same parents meanwhile. Existing ancestors are not touched, because their ACLs may forbid that.
 */
async function createWithParents<Result>(
  client: RawClient,
  serverPath: string,
  create: () => Promise<Result>,
  acl: ACL[],
): Promise<Result> {
  const parent = getParentPath(serverPath);
  const createParent = async (): Promise<void> => {
    const parentPath = describePath(client, parent);
    const record = buildParentRecord(parent, await chooseParentAcl(client, parent, acl));
    await awaitWrite(client.request(OpCode.create, parentPath, record));
  };
  for (;;) {
    try {
      return await create();
    } catch (error) {
      if (!(error instanceof NoNodeError) || parent === "/") throw error;
    }
    await createWithParents(client, parent, createParent, acl).catch(ignoreError(NodeExistsError, null));
  }
}

function buildParentRecord(path: string, acl: ACL[]): CreateRequest {
  return { path, data: emptyValue, acl, flags: CreateMode.PERSISTENT };
}

/**
 * Returns the ACL for a new parent, which decides who can delete and replace its children. That is the
 * znode's own ACL, with an entry for the creator if the creator could not continue without it.
 */
async function chooseParentAcl(client: RawClient, parent: string, acl: ACL[]): Promise<ACL[]> {
  const isCreateGranted = acl.some(
    ({ perms, id }) => (perms & Perms.CREATE) !== 0 && (id.scheme === "world" || id.scheme === "auth"),
  );
  if (isCreateGranted || !(await isChildDenied(client, parent, acl))) return acl;
  const extendedAcl = [...acl, creatorAllEntry];
  if ((await tryCreateWithChild(client, parent, extendedAcl))[0] !== ErrorCode.INVALIDACL) return extendedAcl;
  throw new CliError(
    `the new parent ${describePath(client, parent)} would get an ACL that does not let you create its ` +
      "child; authenticate with --auth or --auth-file, or create the parent first, with its own --acl",
    { exitCode: ZnodeExitCode.NO_AUTH },
  );
}

async function isChildDenied(client: RawClient, parent: string, acl: ACL[]): Promise<boolean> {
  return (await tryCreateWithChild(client, parent, acl))[1] === ErrorCode.NOAUTH;
}

/**
 * Returns the error codes for creating a znode and then a child, because only the server knows whom an ACL
 * admits. Nothing is created, because the last operation always fails.
 */
async function tryCreateWithChild(client: RawClient, path: string, acl: ACL[]): Promise<number[]> {
  const results = await client.request(OpCode.multi, describePath(client, path), [
    { type: OpCode.create, record: buildParentRecord(path, acl) },
    { type: OpCode.create, record: buildParentRecord(`${path}/child`, acl) },
    { type: OpCode.check, record: { path, version: 1 } },
  ]);
  return results.map(({ type, record }) => (type === OpCode.error ? record.err : 0));
}

export function runDelete(args: ArgumentsOf<"delete">): Promise<number> {
  const path = checkPath(args.positionals[0]);
  const { recursive, force, ifVersion = -1 } = args.values;
  return runZnodeCommand("delete", args, async ({ session, output, signal }) => {
    const client = await session.getClient();
    const deletion = recursive
      ? deleteSubtree(client, path, ifVersion, signal)
      : deleteZnode(client, path, ifVersion).then(() => 1);
    const deletedCount = await deletion.catch(async (error: unknown) => {
      if (force && error instanceof NoNodeError) return 0;
      // The server checks the parent's ACL before it looks for the znode.
      if (force && error instanceof NoAuthError && (await client.exists(path)) === null) return 0;
      throw error;
    });
    if (output.isJson) printWriteResult(output, { path, deleted: deletedCount });
  });
}
