import { render } from "preact";
import { environment, loadEnvironment } from "./environment.ts";
import { adminName, openFeed } from "./feedClient.ts";
import { installFocusRecovery } from "./focusRecovery.ts";
import { pollServers } from "./gateway/status.tsx";
import { App } from "./layout/app.tsx";
import { currentCredentials, logOut, maintainSession } from "./session.ts";

// The back/forward cache preserves a page with its logins and data, and a logout on a later page cannot reach
// it. The page therefore enters the cache empty, and reloads when it returns.
addEventListener("pagehide", ({ persisted }) => {
  if (persisted) document.body.replaceChildren();
});
addEventListener("pageshow", ({ persisted }) => {
  if (!persisted) return;
  if (currentCredentials.peek() !== null || adminName.peek() !== null) logOut();
  // The user has already confirmed leaving any unsaved text.
  addEventListener("beforeunload", (event) => event.stopImmediatePropagation(), { capture: true });
  location.reload();
});

await loadEnvironment();
const root = document.getElementById("console");
if (root !== null) {
  render(<App />, root);
  installFocusRecovery(root);
}
void maintainSession();
if (environment.value.gateway === undefined) openFeed();
else void pollServers();
