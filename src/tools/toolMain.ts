import { runAndExit } from "../shell/cli/processExit.ts";
import { toolCall } from "../shell/cli/toolNames.ts";
import { runTool } from "./runTool.ts";

/*
 * Entry point of `dist/bin/tools.js`. The launcher runs it in place of the program (src/main.ts) if a command
 * line calls a tool. A tool starts sooner without the code of the server.
 */

const call = toolCall(process.argv.slice(2));
if (call === null) throw new Error("the command line names no tool");
void runAndExit(() => runTool(call.name, call.words));
