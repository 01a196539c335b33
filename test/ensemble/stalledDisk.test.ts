import fs from "node:fs";
import { join } from "node:path";
import { expect } from "chai";
import { BuiltinStubs } from "../harness/builtinStubs.ts";
import { createWaiter } from "../harness/poll.ts";
import { RawClient } from "../harness/rawClient.ts";
import { stubSyncs } from "../harness/syncStub.ts";
import { TestEnsemble } from "./testEnsemble.ts";

const waitFor = createWaiter({ timeoutMs: 20_000, intervalMs: 5 });

for (const size of [1, 2])
  describe(`the disk I/O of ${size === 1 ? "a standalone server" : "serving members"}`, function () {
    this.timeout(60_000);
    const stubs = new BuiltinStubs();
    let ensemble: TestEnsemble;
    let writer: RawClient;

    before(async () => {
      ensemble = await TestEnsemble.create(size, [], { snapCount: 40, preAllocSize: 8 });
      await ensemble.start();
      writer = await RawClient.openSession(ensemble.member(1).port);
    });
    // Blocking calls would be fastest on a fast disk.
    beforeEach(() =>
      stubs.wrap(fs, "fdatasync", (_, [, done]) => process.nextTick(done as fs.NoParamCallback, null)),
    );
    afterEach(() => stubs.restore());
    after(() => {
      writer.close();
      return ensemble.close();
    });

    it("never runs on the main thread, across preallocations, new logs and snapshots", async () => {
      const blockingCalls = new Set<string>();
      const { fstatSync } = fs;
      const isOnDisk = (file: unknown): boolean =>
        typeof file === "number"
          ? file > 2 &&
            (fstatSync(file).isFile() || fstatSync(file).isDirectory()) &&
            fstatSync(file).size > 0
          : ensemble.members.some(({ dir }) => String(file).startsWith(dir));
      for (const name of Object.keys(fs).filter(
        (key) => key.endsWith("Sync") && Reflect.get(fs, key) !== undefined,
      ))
        stubs.wrap(fs, name, (original, args) => {
          if (isOnDisk(args[0])) blockingCalls.add(name);
          return original(...args);
        });
      for (let i = 0; i < 100; i++) await writer.setData("/", Buffer.alloc(1000));
      const fileNames = await fs.promises.readdir(join(ensemble.member(1).dir, "version-2"));
      expect(fileNames.filter((name) => name.startsWith("log."))).to.have.length.above(1);
      expect([...blockingCalls]).to.deep.equal([]);
    });

    for (const name of ["write", "sync"])
      it(`does not delay reads while a ${name} hangs`, async () => {
        const readers = await Promise.all(ensemble.members.map(({ port }) => RawClient.openSession(port)));
        const stalledCalls: (() => unknown)[] = [];
        if (name === "sync") stubSyncs(stubs, (sync) => void stalledCalls.push(sync));
        else stubs.wrap(fs, name, (original, args) => stalledCalls.push(() => original(...args)));
        const createPromise = writer.create(`/${name}`);
        try {
          await waitFor("every disk to stall", () => stalledCalls.length >= size);
          for (const reader of readers) expect(await reader.exists(`/${name}`)).to.equal(false);
        } finally {
          stubs.restore();
          for (const resume of stalledCalls) resume();
          for (const reader of readers) reader.close();
        }
        await createPromise;
      });
  });
