import { expect } from "chai";
import { NoNodeError } from "../../../../src/client/errors.ts";
import { isServerManaged } from "../../../../src/client/subtree/systemPaths.ts";
import { visitSubtrees, walkDescendants } from "../../../../src/client/subtree/traversal.ts";

const childrenByPath = new Map([
  ["/", ["a", "deleted", "zookeeper"]],
  ["/a", ["b"]],
  ["/a/b", []],
  ["/zookeeper", ["config", "quota"]],
  ["/zookeeper/quota", []],
]);

async function listVisits(order: "breadth-first" | "depth-first", maxVisits = Infinity): Promise<string> {
  const visitedPaths: string[] = [];
  let isDone = false;
  const onProgress = (count: number): void => void (isDone = count >= maxVisits);
  await visitSubtrees(
    ["/"],
    { limit: 1, order, isSkipped: isServerManaged, onProgress, isDone: () => isDone },
    (path) => {
      visitedPaths.push(path);
      const names = childrenByPath.get(path);
      return names === undefined ? Promise.reject(new NoNodeError(path)) : Promise.resolve(names);
    },
  );
  return visitedPaths.join(" ");
}

describe("visitSubtrees", () => {
  it("visits znodes level by level in breadth-first mode", async () => {
    expect(await listVisits("breadth-first")).to.equal("/ /a /deleted /zookeeper /a/b /zookeeper/quota");
  });

  it("visits /zookeeper/quota last in depth-first mode", async () => {
    expect(await listVisits("depth-first")).to.equal("/ /zookeeper /deleted /a /a/b /zookeeper/quota");
  });

  it("stops as soon as isDone returns true", async () => {
    expect(await listVisits("breadth-first", 2)).to.equal("/ /a");
  });
});

describe("walkDescendants", () => {
  it("walks 20,000 levels", async () => {
    const getChildren = async (path: string) => ({ names: path.length < 40_000 ? ["a"] : [] });
    let count = 0;
    for await (const path of walkDescendants({ getChildren }, "/", new AbortController().signal))
      expect(path.length).to.equal(2 * ++count);
    expect(count).to.equal(20_000);
  });
});
