import { render } from "preact";
import { environment, loadEnvironment } from "./environment.ts";
import { openFeed } from "./feedClient.ts";
import { installFocusRecovery } from "./focusRecovery.ts";
import { pollServers } from "./gateway/status.tsx";
import { App } from "./layout/app.tsx";
import { maintainSession } from "./session.ts";

await loadEnvironment();
const root = document.getElementById("console");
if (root !== null) {
  render(<App />, root);
  installFocusRecovery(root);
}
void maintainSession();
if (environment.value.gateway === undefined) openFeed();
else void pollServers();
