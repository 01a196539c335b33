import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { readOptionalFile } from "./configFile.ts";
import { CONFLUENT_OPTION_VARIABLES } from "./settingTables.ts";
import { unquote, type Variables } from "./variables.ts";

const storeKey = /^(zookeeper\.)?ssl\..*Store\.(location|passwordPath)$/;

/** Returns the values of the matching system properties in the variables and in shell scripts. */
function findProperties(key: RegExp, variables: Variables, scripts: readonly string[] = []): string[] {
  const names = ["SERVER_JVMFLAGS", "JVMFLAGS", ...CONFLUENT_OPTION_VARIABLES];
  const text = [...names.map((name) => variables.peek(name) ?? ""), ...scripts].join(" ");
  return [...text.matchAll(/-D([\w.]+)=["']?([^\s"']+)/g)].flatMap(([, name, value]) =>
    key.test(name) ? [value] : [],
  );
}

/** Returns the JAAS files that the user configured. */
export function findJaasFiles(variables: Variables, ...scripts: readonly string[]): string[] {
  return findProperties(/^java\.security\.auth\.login\.config$/, variables, scripts);
}

/** Throws if the only JAAS file is missing, and one of the variables in `names` configures it. */
export function assertJaasFileExists(
  variables: Variables,
  names: readonly string[],
  scripts: readonly string[],
): void {
  const paths = [...new Set(findJaasFiles(variables, ...scripts))];
  if (paths.length !== 1 || !paths[0].startsWith("/")) return;
  const name = names.find((candidate) => variables.peek(candidate)?.includes(paths[0]));
  if (name !== undefined && readOptionalFile(paths[0]) === null)
    throw new ZabraError(
      `${name}: the JAAS file ${paths[0]} does not exist or is not a file`,
      `mount the file, or remove -Djava.security.auth.login.config from ${name}`,
    );
}

/** Returns the configured JAAS files, keytabs, key stores and trust stores. */
export function listCredentialFiles(
  variables: Variables,
  settings: ReadonlyMap<string, string>,
  scripts: readonly string[],
): string[] {
  const jaasFiles = findJaasFiles(variables, ...scripts);
  return [
    ...jaasFiles,
    ...jaasFiles.flatMap(listKeytabs),
    ...findProperties(storeKey, variables, scripts),
    ...[...settings].flatMap(([key, value]) => (storeKey.test(key) ? [unquote(value)] : [])),
  ];
}

function listKeytabs(jaasFile: string): string[] {
  // The server reports an unreadable JAAS file.
  const text = tryOr(() => readOptionalFile(jaasFile), null) ?? "";
  return Array.from(text.matchAll(/\bkeyTab\s*=\s*"([^"]+)"/g), ([, path]) => path);
}
