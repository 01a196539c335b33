import { deepEqual, equal, match, ok } from "node:assert/strict";
import { crc32, deflateSync } from "node:zlib";
import { connect } from "../../src/client/node/nodeClient.ts";
import { dataOf, rowOf, until, untilData, visit, type Scenario } from "./scenario.ts";

/** Creates a solid-color PNG image. */
function png(width: number, height: number): Buffer {
  const chunk = (type: string, data: Buffer): Buffer => {
    const body = Buffer.concat([Buffer.from(type), data]);
    const ends = Buffer.alloc(8);
    ends.writeUInt32BE(data.length);
    ends.writeUInt32BE(crc32(body), 4);
    return Buffer.concat([ends.subarray(0, 4), body, ends.subarray(4)]);
  };
  const header = Buffer.from([0, 0, 0, width, 0, 0, 0, height, 8, 2, 0, 0, 0]);
  const line = Buffer.concat([
    Buffer.of(0),
    ...Array.from({ length: width }, () => Buffer.of(0x34, 0x51, 0xc7)),
  ]);
  const lines = Buffer.concat(Array.from({ length: height }, () => line));
  return Buffer.concat([
    Buffer.from("89504e470d0a1a0a", "hex"),
    chunk("IHDR", header),
    chunk("IDAT", deflateSync(lines)),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

export const znodeScenarios: readonly Scenario[] = [
  {
    title: "data are shown as JSON, text, hexadecimal digits or a picture",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/forms/json", '{"id":12345678901234567890,"rate":1.50}', { parents: true });
      await zk.create("/forms/bytes", Uint8Array.of(0, 255, 65));
      await zk.create("/forms/picture", png(40, 20));
      await zk.create("/forms/vector", "<svg xmlns='http://www.w3.org/2000/svg'/>");
      await visit(stage, "tree/forms/json");
      await untilData(page, '{\n  "id": 12345678901234567890,\n  "rate": 1.50\n}');
      await page.getByText("Text", { exact: true }).click();
      await untilData(page, '{"id":12345678901234567890,"rate":1.50}');
      await visit(stage, "tree/forms/bytes");
      match(await dataOf(page).inputValue(), /^000000 {2}00 ff 41 +··A$/);
      await visit(stage, "tree/forms/picture");
      const picture = page.getByRole("img", { name: "Image, 40 × 20" });
      const colour = (): Promise<readonly number[]> =>
        picture.evaluate((canvas) =>
          Array.from(canvas.getContext("2d")?.getImageData(5, 5, 1, 1).data ?? []),
        );
      deepEqual(await until(colour, ([red]) => red !== 0), [0x34, 0x51, 0xc7, 255]);
      await visit(stage, "tree/forms/vector");
      await untilData(page, "<svg xmlns='http://www.w3.org/2000/svg'/>");
    },
  },
  {
    title: "stat, owner, access and quota are told in words",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/words", "12345", { acl: [{ scheme: "world", id: "anyone", perms: "rwcd" }] });
      await zk.set("/words", "1234567");
      await zk.create("/zookeeper/quota/words/zookeeper_limits", "count=10,bytes=1000", { parents: true });
      await zk.create("/zookeeper/quota/words/zookeeper_stats", "count=0,bytes=0");
      await zk.create("/words/mine", "", { mode: "ephemeral" });
      await visit(stage, "tree/words");
      const facts = page.getByRole("region", { name: "Znode" });
      const { stat } = await zk.get("/words");
      await facts.getByText(`zxid 0x${stat.mzxid.toString(16)}`).waitFor();
      await facts.getByText("create, delete, read, write", { exact: true }).waitFor();
      await facts.getByText("2 of 10 znodes").waitFor();
      await visit(stage, "tree/words/mine");
      await facts.getByRole("link", { name: `0x${zk.session.id.toString(16)}` }).waitFor();
    },
  },
  {
    title: "a change is saved as the data were written before",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/edit", '{"port":2181,"hosts":["a","b"]}');
      await visit(stage, "tree/edit");
      ok(!(await dataOf(page).isEditable()), "it reads by default");
      await page.getByRole("button", { name: "Edit" }).click();
      const text = await dataOf(page).inputValue();
      await dataOf(page).fill(text.replace("2181", "2182"));
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/edit")).data), '{"port":2182,"hosts":["a","b"]}');
    },
  },
  {
    title: "lines keep their ends when others are changed, and a grey button has a reason",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/ends", "one\r\ntwo\nthree\r\n");
      await visit(stage, "tree/ends");
      await page.getByRole("button", { name: "Edit" }).click();
      equal(await dataOf(page).inputValue(), "one\ntwo\nthree\n");
      await dataOf(page).press("Control+Home");
      await page.keyboard.type("zero\n");
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/ends")).data), "zero\r\none\r\ntwo\nthree\r\n");
      await zk.set("/ends", "one\rtwo");
      await page.getByText("Some lines end with").waitFor();
      ok(await page.getByRole("button", { name: "Edit" }).isDisabled());
    },
  },
  {
    title: "a long text is all there, and laid out as far as somebody sees it",
    async run(stage) {
      const { page, zk } = stage;
      const lines = Array.from({ length: 30_000 }, (_, i) => `line ${i}`);
      await zk.create("/long", lines.join("\n"));
      await visit(stage, "tree/long");
      await untilData(page, lines.join("\n"));
      const text = page.getByRole("group", { name: "Data, line by line" });
      const height = await text.evaluate((box) => box.scrollHeight);
      ok(height > 100_000, `${height} pixels`);
      await text.press("Control+a");
      const copied = await text.evaluate((box) => String(box.ownerDocument.getSelection()));
      equal(copied.trimEnd(), lines.join("\n"));
    },
  },
  {
    title: "somebody else's change is shown, not overwritten",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/shared", "old");
      await visit(stage, "tree/shared");
      await page.getByRole("button", { name: "Edit" }).click();
      await dataOf(page).fill("mine");
      await zk.set("/shared", "theirs");
      const theirs = page.getByRole("textbox", { name: "Current value" });
      equal(await theirs.inputValue(), "theirs");
      await page.getByRole("button", { name: "Save", disabled: true }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/shared")).data), "theirs");
      await page.getByRole("button", { name: "Keep my changes" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await untilData(page, "mine");
      await until(
        async () => new TextDecoder().decode((await zk.get("/shared")).data),
        (text) => text === "mine",
      );
    },
  },
  {
    title: "a change does not go to another znode that has taken the path",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/again", "first");
      await visit(stage, "tree/again");
      await page.getByRole("button", { name: "Edit" }).click();
      await dataOf(page).fill("of the first");
      await zk.multi([{ delete: "/again" }, { create: "/again", data: "second" }]);
      const theirs = page.getByRole("textbox", { name: "Current value" });
      equal(await theirs.inputValue(), "second");
      await page.getByRole("button", { name: "Save", disabled: true }).waitFor();
      await page.getByRole("button", { name: "Discard my changes" }).click();
      await untilData(page, "second");
    },
  },
  {
    title: "a znode is created, and deleted after a question that says how many go",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/garden");
      await visit(stage, "tree/garden");
      await page.getByRole("button", { name: "New child" }).click();
      await page.getByLabel("Name", { exact: true }).fill("bed/rose");
      await page.getByRole("dialog").getByLabel("Data").fill("red");
      await page.getByRole("button", { name: "Create" }).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await untilData(page, "red");
      equal(new TextDecoder().decode((await zk.get("/garden/bed/rose")).data), "red");
      await visit(stage, "tree/garden");
      await page.getByRole("button", { name: "Delete" }).click();
      const question = page.getByRole("dialog", { name: "Delete /garden?" });
      await question.getByRole("button", { name: "Cancel" }).click();
      ok(await zk.exists("/garden"));
      await page.getByRole("button", { name: "Delete" }).click();
      await question.getByRole("button", { name: "Delete 3 znodes" }).click();
      await rowOf(page, "garden").waitFor({ state: "detached" });
      equal(await zk.exists("/garden"), null);
    },
  },
  {
    title: "a login opens what its ACL allows",
    async run(stage) {
      const { page, server } = stage;
      const auth = [{ scheme: "digest", auth: "bob:secret" }];
      const bob = await connect(`127.0.0.1:${server.port}`, { auth });
      await bob.create("/bobs", "plan", { acl: "creator" });
      await bob.close();
      await visit(stage, "tree/bobs");
      await page.getByText("the ACL does not let this session do that").first().waitFor();
      await page.getByRole("button", { name: "Log in" }).click();
      await page.getByLabel("Name").fill("bob");
      await page.getByLabel("Password").fill("secret");
      await page.getByRole("dialog").getByRole("button", { name: "Log in" }).click();
      await untilData(page, "plan");
    },
  },
  {
    title: "the page goes on after the server has restarted",
    async run(stage) {
      const { page, zk, server } = stage;
      await zk.create("/lasting", "before");
      await visit(stage, "tree/lasting");
      await untilData(page, "before");
      await server.stop();
      await page.getByRole("status").getByText("No connection").waitFor();
      await server.start();
      await page.getByRole("status").getByText("No connection").waitFor({ state: "detached" });
      await until(
        () =>
          zk.set("/lasting", "after").then(
            () => true,
            () => false,
          ),
        Boolean,
      );
      await untilData(page, "after");
    },
  },
];
