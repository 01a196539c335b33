import { deepEqual, equal, match, ok } from "node:assert/strict";
import { crc32, deflateSync } from "node:zlib";
import { connect } from "../../../src/client/node/nodeClient.ts";
import {
  getDataField,
  getTreeRow,
  pollUntil,
  reload,
  waitForData,
  visit,
  type Scenario,
} from "./scenario.ts";

/** Creates a solid-color PNG image. */
function createPng(width: number, height: number): Buffer {
  const encodeChunk = (type: string, data: Buffer): Buffer => {
    const body = Buffer.concat([Buffer.from(type), data]);
    const lengthAndCrc = Buffer.alloc(8);
    lengthAndCrc.writeUInt32BE(data.length);
    lengthAndCrc.writeUInt32BE(crc32(body), 4);
    return Buffer.concat([lengthAndCrc.subarray(0, 4), body, lengthAndCrc.subarray(4)]);
  };
  const header = Buffer.from([0, 0, 0, width, 0, 0, 0, height, 8, 2, 0, 0, 0]);
  const scanline = Buffer.concat([
    Buffer.of(0),
    ...Array.from({ length: width }, () => Buffer.of(0x34, 0x51, 0xc7)),
  ]);
  const scanlines = Buffer.concat(Array.from({ length: height }, () => scanline));
  return Buffer.concat([
    Buffer.from("89504e470d0a1a0a", "hex"),
    encodeChunk("IHDR", header),
    encodeChunk("IDAT", deflateSync(scanlines)),
    encodeChunk("IEND", Buffer.alloc(0)),
  ]);
}

export const znodeScenarios: readonly Scenario[] = [
  {
    title: "displays data as JSON, text, hex or an image",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/forms/json", '{"id":12345678901234567890,"rate":1.50}', { parents: true });
      await zk.create("/forms/bytes", Uint8Array.of(0, 255, 65));
      await zk.create("/forms/picture", createPng(40, 20));
      await zk.create("/forms/vector", "<svg xmlns='http://www.w3.org/2000/svg'/>");
      await visit(context, "tree/forms/json");
      await waitForData(page, '{\n  "id": 12345678901234567890,\n  "rate": 1.50\n}');
      await page.getByText("Text", { exact: true }).click();
      await waitForData(page, '{"id":12345678901234567890,"rate":1.50}');
      await visit(context, "tree/forms/bytes");
      match(await getDataField(page).inputValue(), /^000000 {2}00 ff 41 +··A$/);
      await visit(context, "tree/forms/picture");
      const image = page.getByRole("img", { name: "Image, 40 × 20" });
      const readPixel = (): Promise<readonly number[]> =>
        image.evaluate((canvas) => Array.from(canvas.getContext("2d")?.getImageData(5, 5, 1, 1).data ?? []));
      deepEqual(await pollUntil(readPixel, ([red]) => red !== 0), [0x34, 0x51, 0xc7, 255]);
      await visit(context, "tree/forms/vector");
      await waitForData(page, "<svg xmlns='http://www.w3.org/2000/svg'/>");
    },
  },
  {
    title: "displays a znode's stat, ephemeral owner, ACL and quota",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/words", "12345", { acl: [{ scheme: "world", id: "anyone", perms: "rwcd" }] });
      await zk.set("/words", "1234567");
      await zk.create("/zookeeper/quota/words/zookeeper_limits", "count=10,bytes=1000", { parents: true });
      await zk.create("/zookeeper/quota/words/zookeeper_stats", "count=0,bytes=0");
      await zk.create("/words/mine", "", { mode: "ephemeral" });
      await visit(context, "tree/words");
      const details = page.getByRole("region", { name: "Znode" });
      const { stat } = await zk.get("/words");
      await details.getByText(`zxid 0x${stat.mzxid.toString(16)}`).waitFor();
      await details.getByText("create, delete, read, write", { exact: true }).waitFor();
      await details.getByText("2 of 10 znodes").waitFor();
      await visit(context, "tree/words/mine");
      await details.getByRole("link", { name: `0x${zk.session.id.toString(16)}` }).waitFor();
    },
  },
  {
    title: "preserves the original JSON formatting when saving an edit",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/edit", '{"port":2181,"hosts":["a","b"]}');
      await visit(context, "tree/edit");
      ok(!(await getDataField(page).isEditable()), "the data field must be read-only by default");
      await page.getByRole("button", { name: "Edit" }).click();
      const text = await getDataField(page).inputValue();
      await getDataField(page).fill(text.replace("2181", "2182"));
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/edit")).data), '{"port":2182,"hosts":["a","b"]}');
    },
  },
  {
    title: "preserves the line endings of unchanged lines when saving an edit",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/ends", "one\r\ntwo\nthree\r\n");
      await visit(context, "tree/ends");
      await page.getByRole("button", { name: "Edit" }).click();
      equal(await getDataField(page).inputValue(), "one\ntwo\nthree\n");
      await getDataField(page).press("Control+Home");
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
    title: "allows scrolling and selecting all 30,000 lines of a znode's data",
    async run(context) {
      const { page, zk } = context;
      const lines = Array.from({ length: 30_000 }, (_, i) => `line ${i}`);
      await zk.create("/long", lines.join("\n"));
      await visit(context, "tree/long");
      await waitForData(page, lines.join("\n"));
      const text = page.getByRole("group", { name: "Data, line by line" });
      const height = await text.evaluate((element) => element.scrollHeight);
      ok(height > 100_000, `${height} pixels`);
      await text.press("Control+a");
      const selectedText = await text.evaluate((element) => String(element.ownerDocument.getSelection()));
      equal(selectedText.trimEnd(), lines.join("\n"));
    },
  },
  {
    title: "shows another client's concurrent change instead of overwriting it on save",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/shared", "old");
      await visit(context, "tree/shared");
      await page.getByRole("button", { name: "Edit" }).click();
      await getDataField(page).fill("mine");
      await zk.set("/shared", "theirs");
      const currentValue = page.getByRole("textbox", { name: "Current value" });
      equal(await currentValue.inputValue(), "theirs");
      await page.getByRole("button", { name: "Save", disabled: true }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/shared")).data), "theirs");
      await page.getByRole("button", { name: "Keep my changes" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await waitForData(page, "mine");
      await pollUntil(
        async () => new TextDecoder().decode((await zk.get("/shared")).data),
        (text) => text === "mine",
      );
    },
  },
  {
    title: "does not save an edit if the znode was deleted and recreated",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/again", "first");
      await visit(context, "tree/again");
      await page.getByRole("button", { name: "Edit" }).click();
      await getDataField(page).fill("of the first");
      await zk.multi([{ delete: "/again" }, { create: "/again", data: "second" }]);
      const currentValue = page.getByRole("textbox", { name: "Current value" });
      equal(await currentValue.inputValue(), "second");
      await page.getByRole("button", { name: "Save", disabled: true }).waitFor();
      await page.getByRole("button", { name: "Discard my changes" }).click();
      await waitForData(page, "second");
    },
  },
  {
    title: "keeps an edit across a reload, and still detects a conflict",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/reloaded", "one\r\ntwo");
      await visit(context, "tree/reloaded");
      await page.getByRole("button", { name: "Edit" }).click();
      await getDataField(page).fill("one\ntwo\nthree");
      ok(await reload(page));
      await waitForData(page, "one\ntwo\nthree");
      await zk.set("/reloaded", "theirs");
      await reload(page);
      await page.getByRole("button", { name: "Keep my changes" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      equal(new TextDecoder().decode((await zk.get("/reloaded")).data), "one\r\ntwo\r\nthree");
      ok(!(await reload(page)), "nothing is unsaved");
      await page.getByRole("button", { name: "Access" }).click();
      await page.getByLabel("Entries").fill("world:anyone:r");
      ok(await reload(page), "the ACL is unsaved");
    },
  },
  {
    title: "explains why an edit of a deleted znode cannot be saved",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/deleted", "old");
      await visit(context, "tree/deleted");
      await page.getByRole("button", { name: "Edit" }).click();
      await getDataField(page).fill("mine");
      await zk.delete("/deleted");
      await page.getByText("/deleted does not exist").waitFor();
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByText("Cannot save: the znode was deleted").waitFor();
      await zk.create("/deleted");
      await page.getByRole("button", { name: "Keep my changes" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByRole("button", { name: "Edit" }).waitFor();
      await waitForData(page, "mine");
    },
  },
  {
    title: "keeps the edited fields of New child across navigation, a reload and the parent's deletion",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/parent");
      await visit(context);
      await getTreeRow(page, "parent").click();
      await page.getByRole("button", { name: "New child" }).click();
      const dialog = page.getByRole("dialog");
      const create = (): Promise<void> => dialog.getByRole("button", { name: "Create" }).click();
      await dialog.getByLabel("Name").fill("child🦓");
      await dialog.getByLabel("Data").fill("typed");
      await create();
      await dialog.getByText("(U+1F993). ZooKeeper does not allow").waitFor();
      await dialog.getByLabel("Name").fill("child");
      await page.goBack();
      await dialog.waitFor({ state: "detached" });
      await page.goForward();
      await dialog.waitFor();
      await reload(page);
      await page.getByRole("button", { name: "New child" }).waitFor();
      await zk.delete("/parent");
      await page.getByText("/parent does not exist").waitFor();
      await create();
      await dialog.getByText("/parent was deleted").waitFor();
      await zk.create("/parent");
      await create();
      await dialog.waitFor({ state: "detached" });
      await waitForData(page, "typed");
      ok(!(await reload(page)), "nothing is unsaved");
    },
  },
  {
    title: "asks before Escape discards the edited fields of a dialog",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/escaped");
      await visit(context, "tree/escaped");
      const dialog = page.getByRole("dialog");
      for (const [name, label] of [
        ["New child", "Data"],
        ["Access", "Entries"],
      ]) {
        await page.getByRole("button", { name }).click();
        await dialog.getByLabel(label).fill("typed");
        // A page can cancel only the first Escape in a row, so the later ones take another path.
        for (let i = 0; i < 3; i++) {
          await page.keyboard.press("Escape");
          await dialog.getByText("Discard your text?").waitFor();
        }
        equal(await dialog.getByLabel(label).inputValue(), "typed");
        await dialog.getByRole("button", { name: "Discard" }).click();
        await page.locator("dialog").waitFor({ state: "detached" });
      }
      ok(!(await reload(page)), "nothing is unsaved");
    },
  },
  {
    title: "does not write if Enter follows the prompt to discard",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/kept");
      await visit(context, "tree/kept");
      const dialog = page.getByRole("dialog");
      const prompt = dialog.getByText("Discard your text?");
      for (const [name, label, text] of [
        ["New child", "Name", "child"],
        ["Access", "Entries", "world:anyone:r"],
      ]) {
        await page.getByRole("button", { name }).click();
        await dialog.getByLabel(label).fill(text);
        const submitButton = dialog.locator("button[type=submit]");
        if (name === "Access") {
          await submitButton.click();
          await dialog.getByText("only a superuser can undo").waitFor();
        }
        await submitButton.focus();
        await page.keyboard.press("Escape");
        await prompt.waitFor();
        await page.keyboard.press("Enter");
        await prompt.waitFor({ state: "detached" });
        await dialog.getByRole("button", { name: "Cancel" }).click();
        await page.locator("dialog").waitFor({ state: "detached" });
      }
      equal((await zk.children("/kept")).length, 0);
      await zk.create("/kept/writable");
    },
  },
  {
    title: "returns to the selected znode from another view",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/selected", "here");
      await visit(context, "tree/selected");
      await page.getByRole("link", { name: "Charts" }).click();
      await page.getByRole("link", { name: "Tree", exact: true }).click();
      await waitForData(page, "here");
    },
  },
  {
    title: "asks for confirmation before deleting a subtree",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/garden");
      await visit(context, "tree/garden");
      await page.getByRole("button", { name: "New child" }).click();
      await page.getByLabel("Name", { exact: true }).fill("bed/rose");
      await page.getByRole("dialog").getByLabel("Data").fill("red");
      await page.getByRole("button", { name: "Create" }).click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
      await waitForData(page, "red");
      equal(new TextDecoder().decode((await zk.get("/garden/bed/rose")).data), "red");
      await visit(context, "tree/garden");
      await page.getByRole("button", { name: "Delete" }).click();
      const confirmDialog = page.getByRole("dialog", { name: "Delete /garden?" });
      await confirmDialog.getByRole("button", { name: "Cancel" }).click();
      ok(await zk.exists("/garden"));
      await page.getByRole("button", { name: "Delete" }).click();
      await confirmDialog.getByRole("button", { name: "Delete 3 znodes" }).click();
      await getTreeRow(page, "garden").waitFor({ state: "detached" });
      equal(await zk.exists("/garden"), null);
    },
  },
  {
    title: "shows an ACL-protected znode after authentication",
    async run(context) {
      const { page, server } = context;
      const auth = [{ scheme: "digest", auth: "bob:secret" }];
      const bobClient = await connect(`127.0.0.1:${server.port}`, { auth });
      await bobClient.create("/bobs", "plan", { acl: "creator" });
      await bobClient.close();
      await visit(context, "tree/bobs");
      await page.getByText("permission denied by the ACL").first().waitFor();
      await page.getByRole("button", { name: "Log in" }).click();
      await page.getByLabel("Name").fill("bob");
      await page.getByLabel("Password").fill("secret");
      await page.getByRole("dialog").getByRole("button", { name: "Log in" }).click();
      await waitForData(page, "plan");
      // The feed is a separate connection, which needs the credentials too.
      await page.getByRole("link", { name: "Transactions", exact: true }).click();
      await page.getByRole("main").getByText("/bobs", { exact: true }).first().waitFor();
    },
  },
  {
    title: "reconnects after a server restart",
    async run(context) {
      const { page, zk, server } = context;
      await zk.create("/lasting", "before");
      await visit(context, "tree/lasting");
      await waitForData(page, "before");
      await server.stop();
      await page.getByRole("status").getByText("No connection").waitFor();
      await server.start();
      await page.getByRole("status").getByText("No connection").waitFor({ state: "detached" });
      await pollUntil(
        () =>
          zk.set("/lasting", "after").then(
            () => true,
            () => false,
          ),
        Boolean,
      );
      await waitForData(page, "after");
    },
  },
];
