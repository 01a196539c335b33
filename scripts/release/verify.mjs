// @ts-check
// The first step of the release workflow. Fails unless the tag in GITHUB_REF_NAME can be released from the
// checkout in the current directory.
import { runMain } from "../commands.mjs";
import { describeWorkflowRelease } from "./tag.mjs";

await runMain(() => {
  const { version } = describeWorkflowRelease(process.cwd());
  process.stdout.write(`The tag, package.json and CHANGELOG.md agree on version ${version}.\n`);
});
