import { tmpdir } from "node:os";
import { ownUser } from "../../node/ownUser.ts";

/**
 * Standard JVM properties that configuration files can reference as `${name}`, evaluated for this process.
 */
export const javaProperties: ReadonlyMap<string, () => string> = new Map([
  ["user.name", () => ownUser().name],
  ["user.home", () => ownUser().home],
  ["user.dir", () => process.cwd()],
  ["java.io.tmpdir", tmpdir],
  ["file.separator", () => "/"],
]);
