import { expect } from "chai";
import type { Story, StoryTitle } from "../../../src/console/ensemble/scene.ts";
import { StoryPlayer } from "../../../src/console/ensemble/storyPlayer.ts";

const at = 1_700_000_000_000;
const story: Story = { scenes: [], client: null, zxid: null, isOpen: false };

function title(key: string, heardMs: number, more: Partial<StoryTitle> = {}): StoryTitle {
  return { key, kind: "write", title: key, at, heardMs, tell: () => story, ...more };
}

describe("StoryPlayer", () => {
  let player: StoryPlayer;
  beforeEach(() => (player = new StoryPlayer(() => true)));
  afterEach(() => player.close());
  const told = (): string | undefined => player.told.value?.title.key;

  it("does not play events from before the page was opened as live", () => {
    player.offer([title("old", -Infinity, { kind: "election" })]);
    expect([told(), player.isLive.value]).to.deep.equal([undefined, true]);
    player.followLive();
    expect(told()).to.equal(undefined);
    player.offer([title("old", -Infinity, { kind: "election" }), title("new", performance.now())]);
    expect(told()).to.equal("new");
  });

  it("replays a past event that the user selects without marking it as live", () => {
    player.choose(title("old", -Infinity));
    expect([told(), player.isLive.value]).to.deep.equal(["old", false]);
    player.followLive();
    expect([told(), player.isLive.value]).to.deep.equal([undefined, true]);
  });

  it("advances to an event received later, even if the server clock jumped backward", () => {
    const heardMs = performance.now();
    const before = title("before", heardMs);
    player.offer([before]);
    player.offer([title("after", heardMs + 1, { at: at - 3_600_000, kind: "election" }), before]);
    expect(told()).to.equal("after");
  });
});
