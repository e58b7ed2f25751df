// Compares the packages that a locustfile imports in a real Python with what agents say they have.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import "../../../../node/tools/table.ts";
import { load } from "../../../../node/loader/load.ts";
import { PYTHON_PACKAGES, unpacked } from "../../../../node/plan/own-files.ts";
import { requiredLevel } from "../../../../node/plan/required-level.ts";
import { installedPackages } from "../../../../node/tools/locust/runtime/workspace.ts";
import { LOCUST_1, LOCUST_2, USER_PACKAGES, WITH_USER_PACKAGES } from "../../../support/python.ts";
import { PACKAGES } from "../command/packages.ts";
import { folderWith } from "../command/support.ts";

const project = folderWith({});
const folder = folderWith(PACKAGES);

async function loadedWith(head, { python = LOCUST_2.python, inTask = "pass", packages = folder, ...options } = {}) {
  const file = join(project, "locustfile.py");
  const user = `class Visitor(User):\n    @task\n    def visit(self):\n        ${inTask}\n`;
  writeFileSync(file, `from locust import User, task\n${head}\n${user}`);
  const env = { PATH: process.env.PATH, PYTHONPATH: `${packages}/site-packages:${USER_PACKAGES}` };
  const loaded = await load(file, { python, ...options }, { env });
  assert.ok(loaded.ok, JSON.stringify(loaded.diagnostics));
  const stock = await installedPackages(python);
  const sentTo = async (more = {}) => {
    const warnings = [];
    const result = await loaded.withInstalled(loaded, more && { ...stock, ...more }, (text) => warnings.push(text));
    const names = Object.keys(result.plan.files).filter((name) => name.startsWith(PYTHON_PACKAGES));
    const filesOf = (name) =>
      unpacked(Buffer.from(result.blobs.get(result.plan.files[PYTHON_PACKAGES + name].sha256)), 1000).map(
        ([path]) => path,
      );
    return { ...result, warnings, filesOf, names: names.map((name) => name.slice(PYTHON_PACKAGES.length)) };
  };
  return { loaded, sentTo };
}

for (const [title, { python, skip }] of Object.entries({ "Locust 2": LOCUST_2, "Locust 1.1": LOCUST_1 }))
  it(`sends what ${title} imports and requires, also in a task, and nothing else`, { skip }, async () => {
    const { sentTo } = await loadedWith("import greeter, copied, requests", { python, inTask: "import late" });
    const { names, filesOf, plan, warnings } = await sentTo();
    assert.deepEqual([names, warnings], [["company-words", "copied", "greeter", "late"], []]);
    const metadata = ["METADATA", "WHEEL"].map((name) => `greeter-1.0.dist-info/${name}`);
    const code = ["greeter/__init__.py", "greeter/data/word.txt"];
    assert.deepEqual(filesOf("greeter"), [...metadata, ...code, "greeter-1.0.dist-info/RECORD"]);
    assert.deepEqual(requiredLevel(plan), { level: 7, features: ["Python packages of the user"] });
  });

describe("a locustfile with packages", LOCUST_2, () => {
  it("has the same plan wherever they are installed, and an unchanged one if the agents have them", async () => {
    const { loaded, sentTo } = await loadedWith("import late, requests");
    const elsewhere = await loadedWith("import late, requests", { packages: folderWith(PACKAGES) });
    assert.equal((await sentTo()).document, (await elsewhere.sentTo()).document);
    assert.equal((await sentTo({ late: "1.0", requests: "0.1", locust: "1.1" })).document, loaded.document);
    const { document, warnings } = await sentTo(null);
    assert.deepEqual(
      [document, warnings],
      [loaded.document, ["agents of release 0.7 get no Python packages, so they must have late"]],
    );
    assert.deepEqual((await sentTo({ late: "0.9" })).names, ["late"]);
  });

  it("is refused with all compiled ones in one message, unless the agents have them", async () => {
    const { sentTo } = await loadedWith("try:\n    import models\nexcept ImportError:\n    pass", {
      inTask: "import speedy",
    });
    await assert.rejects(sentTo(), { message: /cannot travel: core 1\.0, speedy 1\.0$/, hint: /requirements\.txt/ });
    const { names, warnings } = await sentTo({ models: "0.5", core: "0.5" });
    assert.deepEqual(names, []);
    assert.match(
      warnings.join("\n"),
      /speedy 1\.0; the run ends if a task.*\n.*own core 0\.5 .*models 0\.5 \(yours is 1\.0\)/,
    );
  });

  it("is refused if a library cannot do without a compiled package that it does not require", async () => {
    await assert.rejects((await loadedWith("import client")).sentTo(), /cannot travel: speedy 1\.0$/);
  });

  it("is refused for another Python and for size, by name", async () => {
    const { sentTo } = await loadedWith("import modern, large", { "max-files-size": 2 ** 20 });
    const message = "modern 1.0 needs Python >=3.8, !=3.9.*, and the agents have Python 3.9.2";
    await assert.rejects(sentTo({ "(python)": "3.9.2" }), { message });
    await assert.rejects(sentTo(), { code: "PLAN_TOO_LARGE", message: /the largest are large 1\.0 \(2 MiB\), modern/ });
  });

  it("sends PyYAML without its optional compiled module", WITH_USER_PACKAGES, async () => {
    const files = (await (await loadedWith("import yaml")).sentTo()).filesOf("pyyaml");
    assert.deepEqual([files.includes("yaml/loader.py"), files.filter((name) => name.endsWith(".so"))], [true, []]);
    await assert.rejects((await loadedWith("import yaml.cyaml")).sentTo(), /cannot travel: pyyaml/);
  });

  it("keeps agents of release 0.7 from a reader of locust-plugins", WITH_USER_PACKAGES, async () => {
    const { sentTo } = await loadedWith("from locust_plugins.csvreader import CSVReader as Rows");
    assert.equal(requiredLevel((await sentTo({ "locust-plugins": "5.0.3" })).plan).level, 7);
    await assert.rejects(sentTo(null), /release 0\.7 cannot divide CSVReader/);
  });
});
