import { Perms } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { NodeExistsError, NoNodeError } from "../../client/errors.ts";
import { ignoreError } from "../../client/ignoreError.ts";
import { openAcl } from "../../client/subtree/batchOps.ts";
import { isRedactedAcl } from "../../client/subtree/znodeSource.ts";
import { encodeUtf8 } from "../../core/auth/utf8AndLatin1.ts";
import { parseLong } from "../../core/jvm/strings.ts";
import {
  getLimitsPath,
  getStatsPath,
  limitNodeName,
  quotaRoot,
  StatsTrack,
} from "../../core/tree/quota/statsTrack.ts";
import { parseJavaInt } from "../../server/config/javaNumberParser.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import { type ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import type { ShellOutput } from "./output.ts";
import type { RawClient } from "./rawClient.ts";

/** Maps each option to the name of its quota limit. */
const limitNameByOption: Readonly<Record<string, string>> = {
  n: "count",
  b: "bytes",
  N: "countHardLimit",
  B: "byteHardLimit",
};

async function readStatsTrack(client: RawClient, path: string): Promise<StatsTrack> {
  return StatsTrack.parse((await client.getData(path)).data);
}

function withLimit(statsTrack: StatsTrack, name: string, value: bigint): StatsTrack {
  return StatsTrack.parse(encodeUtf8(`${statsTrack.toString()};${name}=${value}`));
}

/** DIFFERS: zkCli creates open znodes below a restricted parent, so that any client can lift the quota. */
async function chooseChildAcl(client: RawClient, parent: string): Promise<ACL[]> {
  const acl = (await client.request(OpCode.getACL, parent, { path: client.toServerPath(parent) })).acl ?? [];
  if (acl.length === 0 || acl.some(({ id, perms }) => id.scheme === "world" && (perms & Perms.CREATE) !== 0))
    return openAcl;
  if (!isRedactedAcl(acl)) return acl;
  throw new CliError(
    `cannot copy the ACL of ${parent}, because the server hides its digest hashes; authenticate as a user ` +
      "with the admin permission on it",
  );
}

async function createIfMissing(client: RawClient, path: string, data: Uint8Array | null): Promise<void> {
  const acl = await chooseChildAcl(client, getParentPath(path));
  const record = { path: client.toServerPath(path), data, acl, flags: 0 };
  await client.request(OpCode.create2, path, record).catch(ignoreError(NodeExistsError, null));
}

const listQuotaCommand: ShellCommand = {
  usage: "path",
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path] }) {
    if (!output.isInteractive) output.warn(`absolute path is ${getLimitsPath(path)}`);
    const client = await session.getClient();
    try {
      const limits = await readStatsTrack(client, getLimitsPath(path));
      output.printResult(
        { path, limits: limits.toString() },
        () => `Output quota for ${path} ${limits.toString()}`,
      );
      const usage = await readStatsTrack(client, getStatsPath(path));
      output.printResult(
        { path, use: usage.toString() },
        () => `Output stat for ${path} ${usage.toString()}`,
      );
    } catch (error) {
      if (!(error instanceof NoNodeError)) throw error;
      output.warn(`quota for ${path} does not exist.`);
    }
  },
};

/** Parses the limit given on the command line. Returns an error message if it is invalid. */
function parseLimit(option: string, text: string): bigint | string {
  const isCount = option.toLowerCase() === "n";
  const value = isCount && parseJavaInt(text) === undefined ? null : parseLong(text);
  if (value === null) return "NumberFormatException happens when parsing the option value";
  if (isCount) return value > 0n ? value : "the num quota must be greater than zero";
  return value >= 0n ? value : "the bytes quota must be greater than or equal to zero";
}

const quotaOptionsHelp = "[-n num soft quota, -b bytes soft quota, -N num hard quota, -B bytes hard quota]";

const setQuotaCommand: ShellCommand = {
  usage: "-n|-b|-N|-B val path",
  optionSpec: {
    values: Object.keys(limitNameByOption),
    group: { names: Object.keys(limitNameByOption), required: quotaOptionsHelp },
  },
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path], options }) {
    if (path.startsWith(quotaRoot)) return output.warn(`cannot set a quota under the path: ${quotaRoot}`);
    const [[option, text]] = options;
    const limit = parseLimit(option, text);
    if (typeof limit === "string") return output.warn(limit);
    const client = await session.getClient();
    if ((await client.exists(path)) === null) throw new CliError(`${path} does not exist.`);
    await checkNoDescendantQuota(client, path, quotaRoot + path);
    await checkNoAncestorQuota(client, path);
    await writeLimit(client, output, { path, name: limitNameByOption[option], limit });
  },
};

/** Throws if a descendant of `path` has a quota. `quotaPath` is the corresponding path in the quota tree. */
async function checkNoDescendantQuota(client: RawClient, path: string, quotaPath: string): Promise<void> {
  client.toServerPath(quotaPath);
  const pendingPaths = [quotaPath];
  for (let currentPath = pendingPaths.pop(); currentPath !== undefined; currentPath = pendingPaths.pop()) {
    const { names } = await client
      .getChildren(currentPath)
      .catch(ignoreError<{ names: string[] }>(NoNodeError, { names: [] }));
    if (currentPath !== quotaPath && names.includes(limitNodeName))
      throw new CliError(`${path} has a child ${currentPath.slice(quotaRoot.length)} which has a quota`);
    for (const name of names) pendingPaths.push(`${currentPath}/${name}`);
  }
}

async function checkNoAncestorQuota(client: RawClient, path: string): Promise<void> {
  for (
    let slashIndex = path.indexOf("/", 1);
    slashIndex !== -1;
    slashIndex = path.indexOf("/", slashIndex + 1)
  ) {
    const ancestor = path.slice(0, slashIndex);
    if ((await client.exists(getLimitsPath(ancestor))) !== null)
      throw new CliError(`${path} has a parent ${ancestor} which has a quota`);
  }
}

async function writeLimit(
  client: RawClient,
  output: ShellOutput,
  { path, name, limit }: { path: string; name: string; limit: bigint },
): Promise<void> {
  const isNewQuota = (await client.exists(getLimitsPath(path))) === null;
  if (isNewQuota) {
    const segments = (quotaRoot + path).split("/");
    for (let length = 2; length <= segments.length; length++) {
      const currentPath = segments.slice(0, length).join("/");
      if ((await client.exists(currentPath)) === null) await createIfMissing(client, currentPath, null);
    }
    const unsetLimits = StatsTrack.parse(encodeUtf8("count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=-1"));
    await createIfMissing(client, getLimitsPath(path), withLimit(unsetLimits, name, limit).toBytes());
    await createIfMissing(client, getStatsPath(path), encodeUtf8("count=0,bytes=0"));
  }
  const limits = withLimit(await readStatsTrack(client, getLimitsPath(path)), name, limit);
  warnIfExceeded(output, limits, await readStatsTrack(client, getStatsPath(path)));
  if (isNewQuota) return;
  const record = { path: client.toServerPath(getLimitsPath(path)), data: limits.toBytes(), version: -1 };
  await client.request(OpCode.setData, getLimitsPath(path), record);
}

function warnIfExceeded(output: ShellOutput, limits: StatsTrack, usage: StatsTrack): void {
  const isExceeded = (limit: bigint, usedAmount: bigint): boolean => limit > -1n && limit < usedAmount;
  const printWarning = (limitKind: string, usedAmount: bigint): void =>
    output.printLine(
      `[Warning]: the ${limitKind} quota you create is less than the existing ${limitKind}:${usedAmount}`,
    );
  if (isExceeded(limits.count, usage.count) || isExceeded(limits.countHardLimit, usage.count))
    printWarning("count", usage.count);
  if (isExceeded(limits.bytes, usage.bytes) || isExceeded(limits.byteHardLimit, usage.bytes))
    printWarning("bytes", usage.bytes);
}

const deleteQuotaCommand: ShellCommand = {
  usage: "[-n|-b|-N|-B] path",
  optionSpec: { flags: Object.keys(limitNameByOption), group: { names: Object.keys(limitNameByOption) } },
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path], options }) {
    const client = await session.getClient();
    if ((await client.exists(getLimitsPath(path))) === null)
      return output.printLine(`Quota does not exist for ${path}`);
    const [option] = options.keys();
    if (option === undefined) return deleteQuota(client, quotaRoot + path);
    const limits = withLimit(
      await readStatsTrack(client, getLimitsPath(path)),
      limitNameByOption[option],
      -1n,
    );
    const record = { path: client.toServerPath(getLimitsPath(path)), data: limits.toBytes(), version: -1 };
    await client.request(OpCode.setData, getLimitsPath(path), record);
  },
};

/** Deletes a quota's znodes and any ancestors that are left without children. */
async function deleteQuota(client: RawClient, quotaPath: string): Promise<void> {
  const deleteZnode = (path: string): Promise<unknown> =>
    client.request(OpCode.delete, path, { path: client.toServerPath(path), version: -1 });
  for (const name of (await client.getChildren(quotaPath)).names) await deleteZnode(`${quotaPath}/${name}`);
  for (
    let currentPath = quotaPath;
    currentPath !== quotaRoot;
    currentPath = currentPath.slice(0, currentPath.lastIndexOf("/"))
  ) {
    if ((await client.getChildren(currentPath)).names.length > 0) return;
    await deleteZnode(currentPath);
  }
}

export const quotaCommands: Readonly<Record<string, ShellCommand>> = {
  listquota: listQuotaCommand,
  setquota: setQuotaCommand,
  delquota: deleteQuotaCommand,
};
