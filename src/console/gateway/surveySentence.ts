import type { Survey } from "../../core/stats/surveyForm.ts";
import { clockTime, counted } from "../timeWords.ts";

/**
 * Says how many servers answer, how many a leader needs, and who is silent. It claims no more than was seen:
 * a member that was not asked may be well.
 */
export function surveySentence({ servers, voters, needed, leaderlessAt }: Survey): string {
  const silent = servers.filter(({ silence }) => silence !== undefined);
  const answering = servers.length - silent.length;
  const looking = servers.filter(({ role }) => role === "looking").length;
  const unasked =
    (voters ?? 0) - servers.filter((each) => !each.isObserver && each.role !== "observer").length;
  return [
    leaderlessAt !== undefined &&
      `No reachable ${answering === 0 ? "server" : "leader"} since ${clockTime(leaderlessAt)} or earlier.`,
    `${answering} of ${counted(servers.length, "server")} reachable.`,
    leaderlessAt !== undefined &&
      needed !== undefined &&
      `A quorum needs ${needed} of ${voters} voting servers.`,
    leaderlessAt === undefined && looking > 0 && `${looking} not serving requests.`,
    ...silent.map(
      ({ address, silence }) =>
        `No response from ${address} since ${clockTime(silence?.at ?? 0)} or earlier.`,
    ),
    unasked > 0 && `${counted(unasked, "other server")} not checked: list all servers on the command line.`,
  ]
    .filter((part) => part !== false)
    .join(" ");
}
