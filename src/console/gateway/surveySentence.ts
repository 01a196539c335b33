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
      `${answering === 0 ? "No answer" : `No leader${unasked > 0 ? " in sight" : ""}`} since ${clockTime(leaderlessAt)} or earlier.`,
    `${answering} of ${counted(servers.length, "server")} ${answering === 1 || servers.length === 1 ? "answers" : "answer"}.`,
    leaderlessAt !== undefined &&
      needed !== undefined &&
      `A majority needs ${needed} of ${voters} voting members.`,
    leaderlessAt === undefined &&
      looking > 0 &&
      `${looking} of them ${looking === 1 ? "serves" : "serve"} no clients.`,
    ...silent.map(
      ({ address, silence }) => `${address} has been silent since ${clockTime(silence?.at ?? 0)} or earlier.`,
    ),
    unasked > 0 && `${counted(unasked, "other member")} cannot be asked: name all on the command line.`,
  ]
    .filter((part) => part !== false)
    .join(" ");
}
