import { render } from "preact";
import { ConsoleFrame } from "./frame/consoleFrame.tsx";
import { keepSurvey } from "./gateway/pageSurvey.ts";
import { keepKeyboard } from "./keptKeyboard.ts";
import { openFeed } from "./pageFeed.ts";
import { place, readPlace } from "./pagePlace.ts";
import { openSession } from "./pageSession.ts";

await readPlace();
const root = document.getElementById("console");
if (root !== null) {
  render(<ConsoleFrame />, root);
  keepKeyboard(root);
}
openSession();
if (place.value.gateway === undefined) openFeed();
else void keepSurvey();
