import { runAndExit } from "./processExit.ts";
import { toolCall } from "./toolNames.ts";
import { runTool } from "./runTool.ts";

/*
 * Entry point of `dist/bin/tools.js`. The launcher runs it instead of the main program (src/main.ts) when the
 * command line invokes a CLI command, which starts faster without the server code.
 */

const call = toolCall(process.argv.slice(2));
if (call === null) throw new Error("the command line names no tool");
void runAndExit(() => runTool(call.name, call.words));
