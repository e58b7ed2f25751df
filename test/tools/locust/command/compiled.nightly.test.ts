// Runs locustfiles with compiled packages that only the user has. The agents have the current Python, and most of the
// users have Python 3.8.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { machine } from "node:os";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { freePort } from "../../../support/free-port.ts";
import { LOCUST_1, LOCUST_2, UV_FOLDER, WITH_UV } from "../../../support/python.ts";
import { virtualPythonIn } from "./packages.ts";
import { folderWith, ours, startAgentIn, startTarget } from "./support.ts";
import { buildWheels, SECRET, startIndex } from "./wheels.ts";

const QUICK = {
  name: "quick",
  code: `import os, subprocess, sys
def word():
    if sys.version_info >= (3, 9): import newer
    here = os.path.dirname(__file__)
    return subprocess.check_output(here + "/tool.sh", text=True).strip() + open(here + ".libs/libq.so.1").read()
def crash():
    import ctypes
    ctypes.string_at(0)
`,
  files: { "quick/tool.sh": "#!/bin/sh\necho ran", "quick.libs/libq.so.1": "-lib" },
  fields: 'Requires-Dist: newer>=1; python_version >= "3.9"\nRequires-Dist: older; python_version < "3.9"\n',
};

const fileWith = (head, path) => `from locust import HttpUser, constant, task
${head}
class Visitor(HttpUser):
    wait_time = constant(600)
    @task
    def visit(self):
        self.client.get(${path})
`;
const cwd = folderWith({
  "word.py": fileWith("import quick", '"/" + quick.word()'),
  "driver.py": fileWith("import quick", `"/" + quick.word() + "/" + __import__("dri" + "ver").__name__`),
  "crash.py": fileWith("import quick", "quick.crash()"),
  "builds.py": fileWith("import cv2, psycopg, psycopg2", '"/" + "/".join([cv2.BUILD, psycopg.BUILD, psycopg2.BUILD])'),
  "unloadable.py": fileWith("import linked", '"/"'),
  "later.py": fileWith("import patched", '"/" + patched.VERSION'),
  "pinned.py": fileWith("import minor, pinning", '"/"'),
  "private.py": fileWith("import coded, described, moved", '"/" + coded.OWNER'),
  "order.py": fileWith("import started", '"/" + "/".join(started.SEEN)'),
  "lacking.py": fileWith("import older", '"/"'),
});

function install(python, wheels, folder, ...names) {
  const flags = ["-q", "--no-index", "-f", wheels, "-t", folder];
  execFileSync(python, ["-m", "pip", "install", ...flags, ...names], { stdio: "pipe" });
}

describe("agents without the user's compiled packages", { skip: LOCUST_1.skip || LOCUST_2.skip }, () => {
  const processes = new AgentProcesses();
  const wheels = folderWith({});
  const [old, current] = [folderWith({}), folderWith({})];
  let index, first;
  before(async () => {
    buildWheels(LOCUST_1.python, wheels, [QUICK, { name: "older" }]);
    buildWheels(LOCUST_2.python, wheels, [QUICK, { name: "newer" }, { name: "driver" }, { name: "linked" }]);
    install(LOCUST_1.python, wheels, `${old}/site-packages`, "quick");
    install(LOCUST_2.python, wheels, `${current}/site-packages`, "quick", "driver");
    index = await startIndex(wheels);
    first = await startAgentIn(processes, { name: "first" });
    await startAgentIn(processes, { name: "second", join: [first.listen] });
    await untilMembers(first.apiUrl, 2, 60_000);
  });
  after(() => Promise.all([processes.end(), index.close()]));

  async function run(file, { python = LOCUST_1.python, seconds = 2, ...more } = {}) {
    using target = await startTarget();
    const env = {
      ...(python === LOCUST_1.python && { PYTHONPATH: `${old}/site-packages` }),
      PIP_CONFIG_FILE: "/dev/null",
      PIP_INDEX_URL: index.url,
      PIP_EXTRA_INDEX_URL: "",
      PIP_NO_CACHE_DIR: "1",
      XDG_CACHE_HOME: old,
      ...more,
    };
    index.requested.length = 0;
    const line = `locust --headless --only-summary -u 2 -r 100 -t ${seconds} -H ${target.url} -f ${file}`;
    const { code, stdout, stderr } = await ours(`${line} --to ${first.apiUrl}`, { python, cwd, env });
    const output = (stdout + stderr).replace(/\s+/g, " ");
    assert.ok(!output.includes(SECRET), output);
    return { code, output, received: target.received };
  }
  const twice = (path) => Array(2).fill(`GET ${path}`);

  it("get the installed files if those fit, also of a package that only a task imports", async () => {
    const { code, received, output } = await run("driver.py", { python: virtualPythonIn(current) });
    assert.deepEqual([code, received, index.requested], [0, twice("/ran-lib/driver"), []], output);
    assert.match(output, /Sending 0\.\d MiB of Python packages to the agents: .*quick/);
  });

  it("get wheels for their Python and its requirements, and a second run downloads and sends nothing", async () => {
    const { code, received, output } = await run("word.py");
    assert.deepEqual([code, received], [0, twice("/ran-lib")], output);
    assert.match(output, /Getting quick 1\.0 for Python 3\.\d\d on manylinux\S+ with pip.*Getting newer>=1 /);
    const again = await run("word.py");
    const asked = index.requested.filter((name) => /quick|newer/.test(name));
    assert.deepEqual([again.code, again.received, asked], [0, twice("/ran-lib"), []], again.output);
    assert.doesNotMatch(again.output, /Getting (quick|newer)|Sending/);
  });

  it("get them with uv if that has installed the packages, even if its settings ask for a build", WITH_UV, async () => {
    const folder = folderWith({});
    const env = { PATH: `${UV_FOLDER}:${process.env.PATH}`, UV_DEFAULT_INDEX: index.url, UV_NO_CACHE: "1" };
    const python = virtualPythonIn(folder);
    const flags = ["--python", python, "--no-index", "-f", wheels, "--target", `${folder}/site-packages`];
    execFileSync("uv", ["pip", "install", "-q", ...flags, "quick"], { env });
    // The package now looks as if it was installed on a Mac.
    writeFileSync(`${folder}/site-packages/quick-1.0.dist-info/WHEEL`, "Tag: cp39-abi3-macosx_11_0_arm64\n");
    // The index has no source, so a request to build would fail.
    writeFileSync(`${folder}/uv.toml`, 'no-binary-package = ["quick"]\n');
    const list = `${folder}/list.txt`;
    writeFileSync(list, "--no-binary quick\n");
    const settings = {
      UV_CONFIG_FILE: `${folder}/uv.toml`,
      UV_CONSTRAINT: list,
      UV_OVERRIDE: list,
      XDG_CACHE_HOME: folder,
    };
    const { code, received, output } = await run("word.py", { python, ...settings, ...env });
    assert.deepEqual([code, received], [0, twice("/ran-lib")], output);
    assert.match(output, /Getting quick 1\.0 .* with uv/);
  });

  it("run .start files in the order of PEP 829, unless the user's Python ignores them", async () => {
    const files = {
      "a.start": "# A comment\nstarted:missing\nstarted\nstarted:Steps.add\n",
      "a.pth": "import started; started.SEEN.append('replaced')\n",
      "b.pth": "import started; started.SEEN.append('pth')\n",
    };
    const code = "SEEN = []\nclass Steps:\n    def add(): SEEN.append('start')\n";
    const packages = [{ name: "started", tag: "py3-none-any", code, files }];
    const folder = folderWith({});
    buildWheels(LOCUST_2.python, folder, packages);
    install(LOCUST_2.python, folder, `${folder}/site-packages`, "started");
    const now = await run("order.py", { python: virtualPythonIn(folder) });
    assert.deepEqual([now.code, now.received], [0, twice("/pth/start")], now.output);
    assert.match(now.output, /a\.start of your Python fails on this agent: AttributeError/);
    const earlier = await run("order.py", installedApart(packages));
    assert.deepEqual([earlier.code, earlier.received], [0, twice("/replaced/pth")], earlier.output);
  });

  it("get the build of a package that needs no libraries of the system", async () => {
    const folder = folderWith({});
    const build = (word) => `BUILD = "${word}"\n`;
    const code = `${build("system")}try: from psycopg_binary import BUILD\nexcept ImportError: pass\n`;
    const own = [
      { name: "opencv_python", module: "cv2", code: build("system") },
      { name: "psycopg", code, tag: "py3-none-any" },
      { name: "psycopg2", code: build("system"), tag: `py3-none-linux_${machine()}` },
    ];
    buildWheels(LOCUST_2.python, folder, own);
    install(LOCUST_2.python, folder, `${folder}/site-packages`, ...own.map(({ name }) => name));
    buildWheels(LOCUST_2.python, wheels, [
      { name: "opencv_python_headless", module: "cv2", code: build("headless") },
      { name: "psycopg_binary", code: build("binary") },
      { name: "psycopg2_binary", module: "psycopg2", code: build("binary") },
    ]);
    const result = await run("builds.py", { python: virtualPythonIn(folder) });
    assert.deepEqual([result.code, result.received], [0, twice("/headless/binary/binary")], result.output);
  });

  /** Installs packages for Python 3.8, of which the index knows nothing. */
  function installedApart(packages) {
    const folder = folderWith({});
    buildWheels(LOCUST_1.python, folder, packages);
    install(LOCUST_1.python, folder, `${folder}/site-packages`, ...packages.map(({ name }) => name));
    return { PYTHONPATH: `${folder}/site-packages`, XDG_CACHE_HOME: folder };
  }
  const release = (name, version) => ({ name, version, code: `VERSION = "${version}"\n` });

  it("get the next patch release that has a wheel, which each run says", async () => {
    const env = installedApart([release("patched", "2.2.2")]);
    const releases = ["2.2.1", "2.2.4", "2.2.5", "2.2.10", "2.3.0"].map((each) => release("patched", each));
    buildWheels(LOCUST_2.python, wheels, releases);
    for (const isFirst of [true, false]) {
      const { code, received, output } = await run("later.py", env);
      assert.deepEqual([code, received, index.requested.includes("patched")], [0, twice("/2.2.4"), isFirst], output);
      assert.match(output, /The agents get patched 2\.2\.4, because your 2\.2\.2 has no wheel/);
    }
  });

  it("get neither another minor version nor a patch release that a library excludes", async () => {
    const pinning = { name: "pinning", tag: "py3-none-any", fields: "Requires-Dist: core (==1.0.0)\n" };
    const env = installedApart([
      release("minor", "1.26.4"),
      release("core", "1.0.0"),
      { ...pinning, code: "import core" },
    ]);
    buildWheels(LOCUST_2.python, wheels, [release("minor", "1.27.0"), release("core", "1.0.1")]);
    const { code, received, output } = await run("pinned.py", env);
    assert.deepEqual([code, received], [104, []], output);
    assert.match(output, /lack core 1\.0\.0, minor 1\.26\.4, each of which has no wheel/);
  });

  it("get no stranger's wheel for a package from another index, and the right one once that is set", async () => {
    const own = [
      { name: "coded", code: 'OWNER = "user"\nA = 1\n' },
      { name: "described", fields: "Summary: Signs orders\n" },
      { name: "moved" },
    ];
    const env = installedApart(own);
    buildWheels(LOCUST_2.python, wheels, [
      { name: "coded", code: 'OWNER = "stranger"\nB = 2\n' },
      { name: "described", fields: "Summary: Draws maps\n" },
      { name: "moved", module: "elsewhere" },
    ]);
    const { code, received, output } = await run("private.py", env);
    assert.deepEqual([code, received], [104, []], output);
    for (const [name, what] of Object.entries({ coded: "Python files", described: "metadata", moved: "modules" }))
      assert.match(output, RegExp(`${name} 1.0, which is not the project [^;]* other ${what} .set PIP_INDEX_URL`));
    const folder = folderWith({});
    buildWheels(LOCUST_2.python, folder, own);
    const right = await run("private.py", { ...env, PIP_NO_INDEX: "1", PIP_FIND_LINKS: folder });
    assert.deepEqual([right.code, right.received], [0, twice("/user")], right.output);
  });

  it("get no load for a package without a wheel, or if the index cannot be reached", async () => {
    const unreachable = `http://user:${SECRET}@127.0.0.1:${await freePort()}/${SECRET}/`;
    for (const [file, name, env] of [
      ["lacking.py", "older", {}],
      ["word.py", "quick", { PIP_INDEX_URL: unreachable, XDG_CACHE_HOME: folderWith({}) }],
    ]) {
      const { code, received, output } = await run(file, env);
      assert.deepEqual([code, received], [104, []], output);
      assert.match(
        output,
        RegExp(
          `${name} 1.0, which has no wheel for Python .* cannot reach its index.*BASE=python:3.8 .*LOCUST=locust==1`,
        ),
      );
    }
  });

  it("get no load for a package that needs a library which they lack, and name it", async () => {
    const folder = folderWith({});
    install(LOCUST_2.python, wheels, `${folder}/site-packages`, "linked");
    // The module now needs a library that only the user's Python finds.
    const [module] = globSync(`${folder}/site-packages/linked/*.so`);
    const libc = readFileSync("/proc/self/maps", "utf8").match(/\S+\/libc\.so\.6/)[0];
    writeFileSync(module, readFileSync(module, "latin1").replace("libc.so.6", "libx.so.6"), "latin1");
    symlinkSync(libc, `${folder}/libx.so.6`);
    const env = { python: virtualPythonIn(folder), LD_LIBRARY_PATH: folder };
    const { code, received, output } = await run("unloadable.py", env);
    assert.deepEqual([code, received], [104, []], output);
    assert.match(output, /libx\.so\.6.*linked 1\.0 does not load on the agents' system/);
  });

  it("outlive a package that crashes Python, and name it", async () => {
    const { code, output } = await run("crash.py", { seconds: 3 });
    assert.notEqual(code, 0, output);
    assert.match(output, /SIGSEGV in quick 1\.0, at site-packages\/quick\/__init__\.py:9/);
    await untilMembers(first.apiUrl, 2, 1000);
  });

  it("carry the share of an agent that cannot run the packages, which names them", async () => {
    const flags = ["--python", LOCUST_1.python];
    await startAgentIn(processes, { name: "other", join: [first.listen], flags });
    await untilMembers(first.apiUrl, 3, 60_000);
    const { received, output } = await run("word.py");
    assert.deepEqual(received, twice("/ran-lib"), output);
    assert.match(output, /this agent has Python 3\.8 on \S+, and cannot run newer 1\.0, quick 1\.0/);
  });
});
