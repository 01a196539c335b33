import { runTool } from "./runTool.ts";
import { runAndExit } from "./signals.ts";
import { parseToolInvocation } from "./toolNames.ts";

/*
 * Entry point of `dist/bin/tools.js`. The launcher runs this bundle instead of src/main.ts for the client
 * tools, which start faster without the server code.
 */

const invocation = parseToolInvocation(process.argv.slice(2));
if (invocation === null) throw new Error("no tool specified on the command line");
void runAndExit(() => runTool(invocation.name, invocation.args));
