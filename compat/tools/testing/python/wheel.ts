/* Checks the installed wheel, in the Python project of the testing guide. */
import assert from "node:assert/strict";
import { check } from "../../../../test/harness/results.ts";
import { assertFails, checkIsolated, copyIntoProject, run, writeProjectFile } from "../project.ts";
import type { Shell } from "../user.ts";

const pytest = "pytest -q -W error::pytest.PytestWarning -p no:cacheprovider";

export async function checkWheel(shell: Shell): Promise<void> {
  await checkIsolated(
    "the wheel works offline, without an activated environment",
    shell,
    "",
    async (offline) => {
      const output = await run(offline, `PATH=/nonexistent .venv/bin/${pytest} test_lock.py`);
      assert.match(output, /^1 passed/m);
    },
  );

  await check("the zabra command passes on its arguments and its exit code", async () => {
    assert.match(await run(shell, "zabra dev --servers 0 || echo code $?"), /--servers[^]*^code 2$/m);
  });

  await check("the bundled executable starts despite NODE_OPTIONS for another program", async () => {
    const variable = "NODE_OPTIONS='--require /missing.js'";
    assert.match(await run(shell, `${variable} ${pytest} test_lock.py`), /^1 passed/m);
    assert.match(await run(shell, `${variable} zabra dev --help`), /--servers/);
  });

  await check("zabra.testing works without pytest", async () => {
    const program = "sys.modules['pytest'] = None; import zabra.testing as z; print(z.ZabraServer().tree())";
    assert.equal(await run(shell, `python -c "import sys; ${program}"`), "{}\n");
  });

  await check("an invalid setting is reported by name", async () => {
    const program = "import zabra.testing as z; z.ZabraServer(config={'tickTime': 'soon'})";
    await assertFails(shell, `python -c "${program}"`, /tickTime[^]*ZabraError: .*exited with code 2/);
  });

  await check("the plugin starts no server for a test that uses no fixture", async () => {
    writeProjectFile(shell, "../unrelated/test_other.py", "def test_other(): pass\n");
    assert.match(await run(shell, `cd ../unrelated; ZABRA=false ${pytest}`), /^1 passed/m);
  });

  const usages = {
    imported: ["", "from zabra_server import zookeeper, space"],
    plugin: ['pytest_plugins = ["zabra_server"]', ""],
  };
  for (const [name, [conftest, imports]] of Object.entries(usages))
    await check(`a copy of zabra_server.py works beside the wheel: ${name}`, async () => {
      const directory = `../${name}`;
      copyIntoProject(shell, "integrations/python/zabra_server.py", `${directory}/zabra_server.py`);
      const test = `def test_fixtures(zookeeper, space):
    assert {type(zookeeper).__module__, type(space).__module__} == {"zabra_server"}
    assert zookeeper.tree("/a") == space.tree() == {}`;
      writeProjectFile(shell, `${directory}/conftest.py`, `${conftest}\n`);
      writeProjectFile(shell, `${directory}/test_copy.py`, `${imports}\n${test}\n`);
      assert.match(await run(shell, `cd ${directory}; ${pytest}`), /^1 passed/m);
    });
}
