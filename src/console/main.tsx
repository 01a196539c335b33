import { render } from "preact";
import { ConsoleFrame } from "./frame/consoleFrame.tsx";
import { keepSurvey } from "./gateway/pageSurvey.ts";
import { keepKeyboard } from "./keptKeyboard.ts";
import { openFeed } from "./pageFeed.ts";
import { place, readPlace } from "./pagePlace.ts";
import { keepSession } from "./pageSession.ts";

await readPlace();
const root = document.getElementById("console");
if (root !== null) {
  render(<ConsoleFrame />, root);
  keepKeyboard(root);
}
void keepSession();
if (place.value.gateway === undefined) openFeed();
else void keepSurvey();
