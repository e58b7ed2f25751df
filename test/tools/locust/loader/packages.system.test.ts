// Compares the packages of a real Python with what agents say they have.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import "../../../../node/tools/table.ts";
import { load } from "../../../../node/loader/load.ts";
import {
  PYTHON_PACKAGES,
  PYTHON_PACKAGES_AT_START,
  PYTHON_PLATFORM,
  unpacked,
} from "../../../../node/plan/own-files.ts";
import { installedPackages } from "../../../../node/tools/locust/runtime/workspace.ts";
import { LOCUST_1, LOCUST_2, USER_PACKAGES, WITH_USER_PACKAGES } from "../../../support/python.ts";
import { installed, PACKAGES, virtualPythonIn } from "../command/packages.ts";
import { folderWith } from "../command/support.ts";

const project = folderWith({});
const folder = folderWith(PACKAGES);
const REAL = { packages: join(USER_PACKAGES, "..") };
const listings = {};
const atStart = (name) => PYTHON_PACKAGES_AT_START.slice(PYTHON_PACKAGES.length) + name;

async function loadedWith(
  head,
  { python = LOCUST_2.python, inTask = "pass", packages = folder, ofAgents = python, env: own = {}, ...options } = {},
) {
  const file = join(project, "locustfile.py");
  const user = `class Visitor(User):\n    @task\n    def visit(self):\n        ${inTask}\n`;
  writeFileSync(file, `from locust import User, task\n${head}\n${user}`);
  // Python would take its bytecode of the previous file, if that had the same size and was written in the same second.
  rmSync(join(project, "__pycache__"), { recursive: true, force: true });
  const env = { PATH: process.env.PATH, PYTHONPATH: `${packages}/site-packages`, ...own };
  const loaded = await load(file, { python, ...options }, { env });
  assert.ok(loaded.ok, JSON.stringify(loaded.diagnostics));
  const stock = await (listings[ofAgents] ??= installedPackages(ofAgents));
  const sentTo = async (more = {}, maxBytes) => {
    const warnings = [];
    const result = await loaded.withInstalled(loaded, { ...stock, ...more }, (text) => warnings.push(text), maxBytes);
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
  it(
    `sends every pure package beside ${title}, or beyond the limit what is imported and required`,
    { skip },
    async () => {
      const { sentTo } = await loadedWith("import greeter, copied, requests", { python, inTask: "import late" });
      const { names, filesOf, warnings } = await sentTo();
      const others = ["client", "company-other", "large", "models", "modern", "signer", "unused"];
      const imported = [atStart("simplejson"), "company-words", "copied", "greeter", "late"];
      assert.deepEqual(names, [...imported, ...others, atStart("faulty"), atStart("tenant")].sort());
      assert.deepEqual(warnings, ["the agents lack these parts of your Python, which stay behind: speedy"]);
      const limited = await sentTo({}, 2 ** 20);
      assert.deepEqual(limited.names, imported);
      assert.match(limited.warnings.join("\n"), /^.*: faulty, signer, speedy, tenant, client, .* too large$/);
      const metadata = ["METADATA", "WHEEL"].map((name) => `greeter-1.0.dist-info/${name}`);
      const code = ["greeter/__init__.py", "greeter/data/word.txt"];
      assert.deepEqual(filesOf("greeter"), [...metadata, ...code, "greeter-1.0.dist-info/RECORD"]);
    },
  );

describe("a locustfile with packages", LOCUST_2, () => {
  it("needs setuptools only if it imports it, although every start of Python loads a part of it", async () => {
    const other = { setuptools: "1.0" };
    const { sentTo } = await loadedWith("import late");
    assert.deepEqual((await sentTo(other, 2 ** 20)).names, ["late", atStart("simplejson")].sort());
    const importing = await loadedWith("import setuptools");
    await assert.rejects(importing.sentTo(other, 2 ** 20), /the largest are setuptools/);
  });

  it("has the same plan wherever they are installed, and an unchanged one if the agents have them", async () => {
    const { loaded, sentTo } = await loadedWith("import late, requests");
    const elsewhere = await loadedWith("import late, requests", { packages: folderWith(PACKAGES) });
    assert.equal((await sentTo()).document, (await elsewhere.sentTo()).document);
    const names = (await sentTo()).names.map((name) => name.replace(atStart(""), ""));
    const same = await sentTo({
      ...Object.fromEntries(names.map((name) => [name, "1.0"])),
      requests: "0.1",
      locust: "1.1",
    });
    assert.equal(same.document, loaded.document);
    assert.match(same.warnings.join(), /^the agents use their own locust 1\.1 \(yours is 2[\d.]+\), requests 0\.1 \(/);
    assert.ok((await sentTo({ late: "0.9" })).names.includes("late"));
    assert.ok(!(await sentTo({ late: "0.9", "(locust)": "locust late" })).names.includes("late"));
  });

  it("is refused with all compiled ones in one message, unless the agents have them", async () => {
    const { sentTo } = await loadedWith("try:\n    import models\nexcept ImportError:\n    pass", {
      inTask: "import speedy",
    });
    await assert.rejects(sentTo(), {
      message: /lack core 1\.0, speedy 1\.0, each of which is no wheel for .* from an index$/,
      hint: /BASE=python:3\.\d+ --build-arg REQUIREMENTS=.*requirements\.txt/,
    });
    await assert.rejects(sentTo({ [PYTHON_PLATFORM]: undefined }), /in a Job: core 1\.0, speedy 1\.0$/);
    await assert.rejects(sentTo({ models: "1.1", core: "2.0.0" }), {
      code: "PLAN_INVALID",
      message:
        /^the agents have core 2\.0\.0, and your 1\.0 is no wheel .*; the agents have models 1\.1, and your 1\.0 /,
    });
    const { names, warnings } = await sentTo({ models: "1.0.5", core: "1" });
    assert.ok(!names.includes("models"));
    assert.match(
      warnings.join("\n"),
      /speedy 1\.0, .*; the run ends if a task.*\n.*own core 1 .*models 1\.0\.5 \(yours is 1\.0\)/,
    );
  });

  it("is refused if a library cannot do without a compiled package that it does not require", async () => {
    await assert.rejects((await loadedWith("import client")).sentTo(), /the agents lack speedy 1\.0, /);
  });

  it("is refused for another Python and for size, by name", async () => {
    const { sentTo } = await loadedWith("import modern, large", { "max-files-size": 2 ** 20 });
    const message = "modern 1.0 needs Python >=3.8, !=3.9.*, and the agents have Python 3.9.2";
    await assert.rejects(sentTo({ "(python)": "3.9.2" }), { message });
    await assert.rejects(sentTo(), { code: "PLAN_TOO_LARGE", message: /the largest are large 1\.0 \(2 MiB\), / });
  });

  it("names what overlaps with Locust's libraries, a compiled package that a library has found, and data", async () => {
    const packages = folderWith({
      ...installed("words", { "words.py": "", "../share/man/words.1": "", "../share/words/en.txt": "" }),
      ...installed("fork", { "h11/__init__.py": "", "wsproto/__init__.py": "" }),
      ...installed("tokens", { "tokens.py": "try:\n    import cipher.core\nexcept ImportError:\n    pass" }),
      ...installed(
        "cipher",
        {
          "cipher/__init__.py": "",
          "cipher/core.py": "from . import _rust",
          "cipher/_rust.abi3.so": "",
        },
        { tag: "cp38-abi3-linux_x86_64" },
      ),
    });
    const { names, warnings } = await (await loadedWith("import tokens, words", { packages })).sentTo();
    assert.deepEqual(
      [names, warnings.join().split(": ")[1]],
      [["tokens", "words"], "the data of words outside site-packages (share/words/en.txt), cipher, fork"],
    );
  });

  it("sends editable installs whole, with their metadata and without the paths of this machine", async () => {
    const checkout = folderWith({
      "a/src/shop/__init__.py": "",
      "a/src/shop/late.json": "",
      "b/hooks/__init__.py": "",
      "b/hooks/.env": "",
      "b/notes.txt": "",
      "b/acme/tax/__init__.py": "",
      "b/acme/notes.txt": "",
      "c/firm/pay/__init__.py": "",
      "c/firm/pay/rates.json": "",
      "python-packages/d/cart.py": "",
    });
    const packages = folderWith({
      ...installed("shop", { "_shop.pth": `${checkout}/a/src` }),
      ...installed("shop_hooks", { "_hooks.pth": `${checkout}/b` }),
      ...installed("cart", { "_cart.pth": `${checkout}/python-packages/d` }),
      ...installed("pay", {
        "__editable__.pay-1.0.pth": "import __editable___pay_finder",
        "__editable___pay_finder.py": `MAPPING = {"firm.pay": "${checkout}/c/firm/pay"}`,
        "pay-1.0.dist-info/top_level.txt": "firm",
      }),
      "site-packages/pay-1.0.dist-info/direct_url.json": '{"dir_info": {"editable": true}}',
    });
    const options = { packages, python: virtualPythonIn(packages), ofAgents: LOCUST_2.python };
    const { loaded, sentTo } = await loadedWith("import shop", options);
    const { filesOf, warnings } = await sentTo();
    assert.ok(loaded.files.includes(`${checkout}/a/src/shop/late.json`));
    const info = ["METADATA", "WHEEL", "RECORD"].map((name) => `shop_hooks-1.0.dist-info/${name}`);
    assert.deepEqual(filesOf("shop-hooks"), ["acme/tax/__init__.py", "hooks/__init__.py", ...info]);
    const codeOf = (name) => filesOf(name).filter((path) => !path.includes(".dist-info/"));
    assert.deepEqual([codeOf("pay"), codeOf("cart")], [["firm/pay/__init__.py", "firm/pay/rates.json"], ["cart.py"]]);
    assert.match(warnings.join(), /stay behind: loose\.pth$/);
  });

  it("sends only what is imported from a system's Python, and names the rest", async () => {
    const ask = (code) => execFileSync(LOCUST_2.python, ["-c", code], { encoding: "utf8" }).trim();
    const python = ask("import sys; print(sys._base_executable)");
    const ofLocust = ask("import sysconfig; print(sysconfig.get_path('purelib'))");
    const options = { python, ofAgents: LOCUST_2.python, packages: `${ofLocust}:${folder}` };
    const { names, warnings } = await (await loadedWith("import late", options)).sentTo();
    assert.deepEqual([names.includes("late"), names.includes("unused")], [true, false]);
    assert.match(warnings.join("\n"), /stay behind: .*signer.*use a virtual environment$/);
  });

  it("takes a compiled package as it is only if that runs on the agents, and asks for no other system's", async () => {
    const own = JSON.parse((await installedPackages(LOCUST_2.python))[PYTHON_PLATFORM]);
    const tag = `cp38-abi3-${own.systems[0]}`;
    const packages = folderWith({
      ...installed(
        "fits",
        { "fits.py": "import windows" },
        { tag, fields: 'Requires-Dist: windows; os_name == "nt"\n' },
      ),
      ...installed("windows", { "windows.py": "" }, { tag: "cp38-abi3-win_amd64" }),
      ...installed("forged", { "forged.py": "", "forged-1.0.dist-info/INSTALLER": "conda\n" }, { tag }),
    });
    const env = { PIP_NO_INDEX: "1", PIP_CONFIG_FILE: "/dev/null" };
    const { sentTo } = await loadedWith("import fits", { packages, env });
    for (const more of [{}, { fits: "0.9" }]) {
      const { names, warnings } = await sentTo(more);
      assert.deepEqual([names, warnings], [["compiled/fits"], []]);
    }
    const other = { [PYTHON_PLATFORM]: JSON.stringify({ ...own, systems: ["manylinux_2_17_riscv64"] }) };
    await assert.rejects(sentTo(other), /lack fits 1\.0, which is no wheel for Python \S+ on manylinux_2_17_riscv64/);
    const ofConda = await loadedWith("import forged", { packages, env });
    await assert.rejects(ofConda.sentTo(), /lack forged 1\.0, which has no wheel for/);
  });

  it("sends PyYAML without its optional compiled module where that cannot travel", WITH_USER_PACKAGES, async () => {
    const older = { [PYTHON_PLATFORM]: undefined };
    const files = (await (await loadedWith("import yaml", REAL)).sentTo(older)).filesOf("pyyaml");
    assert.deepEqual([files.includes("yaml/loader.py"), files.filter((name) => name.endsWith(".so"))], [true, []]);
    await assert.rejects((await loadedWith("import yaml.cyaml", REAL)).sentTo(older), /: pyyaml/);
  });
});
