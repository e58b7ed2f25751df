// Runs locustfiles with packages that only the user has, on three agents.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { untilMembers } from "../../../../node/cli/local/spawn-agents.ts";
import { FakeCluster, pod, TO } from "../../../client/kubernetes/fake-cluster.ts";
import { objectsOf } from "../../../kubernetes/manifest.ts";
import { AgentProcesses } from "../../../support/agents.ts";
import { LOCUST_2, USER_PACKAGES, WITH_USER_PACKAGES } from "../../../support/python.ts";
import { installed, PACKAGES, virtualPythonIn } from "./packages.ts";
import { folderWith, ours, startAgentIn, startTarget } from "./support.ts";

const fileWith = (head, body, wait = "constant(0.05)") => `from locust import HttpUser, constant, events, task
${head}
class Visitor(HttpUser):
    wait_time = ${wait}
    @task
    def visit(self):
        ${body}
`;
const GATE = `seen = []
@events.quitting.add_listener
def _(environment, **_rest):
    environment.process_exit_code = 9 if environment.stats.total.num_requests == 0 else 3 if seen else 0`;

const cwd = folderWith({
  ...PACKAGES,
  ...installed("region", { "sitecustomize.py": 'import sys; sys.region = "north"' }),
  "rows.csv": ["name", ...Array(100).keys(), ""].join("\n"),
  "all.py": fileWith(
    `import greeter, importlib.metadata, requests, sys, time, yaml
from locust_plugins.csvreader import CSVDictReader
rows = CSVDictReader("rows.csv")
${GATE}`,
    `import late
        name = next(rows)["name"]
        time.sleep(0.5 * (name == "0"))
        seen.extend([name] * (name == "0"))
        [hook] = importlib.metadata.entry_points(group="shop.hooks")
        found = hook.load()(f"{sys.region}/{sys.modules['tenant'].NAME}/{requests.compat.json.__name__}/")
        self.client.get(f"/{found}/{greeter.word()}/{late.NAME}/{yaml.safe_load('0x10')}/{time.timezone}/row{name}")`,
  ),
  "misses.py": fileWith(
    "import importlib",
    `for name in ("SPEEDY", "NOBODY_HAS_THIS"):
            try: importlib.import_module(name.lower())
            except ImportError: self.client.get("/without")`,
  ),
  "looks.py": fileWith(
    "import importlib.util",
    `self.client.get(f"/{importlib.util.find_spec('late')}")`,
    "constant(600)",
  ),
  // Only an agent has the file somewhere else than the user.
  "absolute.py": fileWith('if "loadswarm-locust-" in __file__: open("/nowhere/rows.csv")', "pass"),
  "pytests/test_shop.py": 'import time\ndef test_front(session):\n    session.get("/front")\n    time.sleep(600)\n',
  "pytests/conftest.py": "",
  "pytests/pyproject.toml": "[tool.pytest.ini_options]\n",
  "pytests/unrelated.txt": "",
  "gate.py": fileWith(GATE, 'seen.append(self.client.get("/"))', "constant(600)"),
  "limited.py": fileWith("", 'self.client.get("/")'),
  "paced.py": fileWith(
    "from locust_plugins import constant_total_ips",
    'self.wait_time(); self.client.get(f"/{round(10 * self.wait_time())}")',
    "constant_total_ips(10)",
  ),
});
const env = { PYTHONPATH: `${cwd}/site-packages:${USER_PACKAGES}`, TZ: "Asia/Tokyo", GREETER_STYLE: "loud" };

async function run(line, variables = env) {
  using target = await startTarget();
  const result = await ours(line.replace("HOST", target.url), { python: LOCUST_2.python, cwd, env: variables });
  return { ...result, received: target.received, output: (result.stdout + result.stderr).replace(/\s+/g, " ") };
}
const LOCUST = "locust --headless --only-summary -r 100 -H HOST -f";

describe("on three agents without the user's packages", WITH_USER_PACKAGES, () => {
  const processes = new AgentProcesses();
  let to = "";
  before(async () => {
    const first = await startAgentIn(processes, { name: "first" });
    const others = await Promise.all(
      ["second", "third"].map((name) => startAgentIn(processes, { name, join: [first.listen] })),
    );
    for (const { apiUrl } of [first, ...others]) await untilMembers(apiUrl, 3, 60_000);
    to = `--to ${first.apiUrl}`;
  });
  after(() => processes.end());

  it("runs the iterations once in all, each with a row of its own, and ends with one process's exit code", async () => {
    const { code, received, output } = await run(`${LOCUST} all.py -u 6 -i 20 --expect-workers 3 ${to}`);
    const starts = new Set(received.map((line) => line.replace(/row\d+$/, "")));
    assert.deepEqual(
      [code, [...starts]],
      [3, ["GET /north/blue/simplejson/signed/hello-1.0-4/late/16/-32400/"]],
      output,
    );
    const rows = received.map((line) => Number(/\d+$/.exec(line)[0])).sort((a, b) => a - b);
    assert.deepEqual(rows, [...Array(20).keys()], output);
    assert.match(output, /Each process has its own seen, which/);
    assert.match(output, /warning: the agents lack speedy, which a library tried to import/);
    assert.match(output, /GREETER_STYLE/);
    assert.match(output, /faulty\.pth of your Python fails on this agent: ZeroDivisionError/);
  });

  it("does not find a package that only the run before has sent", async () => {
    const { code, received, output } = await run(`${LOCUST} looks.py -u 3 -t 2 --expect-workers 3 ${to}`, {});
    assert.deepEqual([code, received], [0, Array(3).fill("GET /None")], output);
  });

  it("says what to do about an absolute path that the agents lack when they load the file", async () => {
    const { code, output } = await run(`${LOCUST} absolute.py -u 1 -t 1 ${to}`, {});
    assert.equal(code, 104, output);
    assert.match(output, /the agents lack \/nowhere\/rows\.csv, so name it by a relative path/);
  });

  it("names an import that a task has caught", async () => {
    const { code, output } = await run(`${LOCUST} misses.py -u 1 -t 60 ${to}`);
    assert.equal(code, 111, output);
    assert.match(output, /the agents cannot import speedy, which your Python has/);
  });

  it("ends a search for the breaking point for such an import", async () => {
    const { code, output } = await run(
      `breakpoint misses.py --rate 1 --max-rate 2 --step-duration 20s --target HOST ${to}`,
    );
    assert.equal(code, 111, output);
    assert.match(output, /the agents cannot import speedy, which your Python has/);
  });

  it("gives each user the wait that makes constant_total_ips a total", async () => {
    const { code, received, output } = await run(`${LOCUST} paced.py -u 6 -i 6 --expect-workers 3 ${to}`);
    // Six users make ten iterations a second if each waits 0.6 s.
    assert.deepEqual([code, received], [0, Array(6).fill("GET /6")], output);
  });

  it("runs a file of pytest functions, and takes nothing that pytest searches for as a missing file", async () => {
    const { code, received, output } = await run(`${LOCUST} pytests/test_shop.py -u 3 -t 3 --expect-workers 3 ${to}`);
    assert.deepEqual([code, received], [0, Array(3).fill("GET /front")], output);
  });

  it("a Job brings the packages that fit into its ConfigMap, and is refused for one that does not", async () => {
    using target = await startTarget();
    const agent = pod("a", to.slice("--to ".length));
    agent.object.spec.containers[0].ports.push({ name: "api" });
    const cluster = new FakeCluster({ pods: [agent] });
    const python = virtualPythonIn(folderWith(PACKAGES));
    const job = (name) => {
      cluster.write("shop.py", fileWith(`import ${name}`, `self.client.get("/" + ${name}.word())`, "constant(600)"));
      const args = ["job", "shop.py", "--target", target.url, "--duration", "1s", "--python", python, ...TO];
      return cluster.run(args);
    };
    const refused = await job("large");
    assert.deepEqual([refused.code, refused.stdout], [104, ""], refused.stderr);
    assert.match(refused.stderr, /the largest are large 1\.0.*ConfigMap/s);

    const { code, stdout, stderr } = await job("greeter");
    assert.equal(code, 0, stderr);
    const [{ data }, { spec }] = objectsOf(stdout);
    const [{ args, env: variables, volumeMounts, workingDir }] = spec.template.spec.containers;
    const mounted = volumeMounts.filter(({ subPath }) => subPath);
    const root = folderWith(Object.fromEntries(mounted.map(({ mountPath, subPath }) => [mountPath, data[subPath]])));
    const line = args
      .slice(
        0,
        args.findIndex((arg) => arg.startsWith("--to=")),
      )
      .join(" ");
    const inPod = await ours(`${line} ${to}`, {
      python: LOCUST_2.python,
      cwd: join(root, workingDir),
      env: { PYTHONPATH: variables.find(({ name }) => name === "PYTHONPATH").value },
    });
    assert.deepEqual([inPod.code, target.received], [0, ["GET /hello-1.0-4"]], inPod.stderr);
  });

  it("publish has the exit code too", async () => {
    const { code, output } = await run(`publish gate.py --vus 1 --duration 3s --target HOST ${to}`);
    assert.equal(code, 3, output);
  });

  it("ends after --iterations if the file does not import the plug-in, and most processes have no user", async () => {
    const { code, received, output } = await run(`${LOCUST} limited.py -u 1 -i 7 ${to}`);
    assert.deepEqual([code, received.length], [0, 7], output);
  });
});

it("locust-plugins decides the kind of master only if the test uses it", WITH_USER_PACKAGES, async () => {
  const lines = ["", "--check-rps 1"].map((more) => `${LOCUST} limited.py -u 2 -t 1 --processes 2 ${more}`.trim());
  const outputs = await Promise.all(lines.map(async (line) => (await run(line)).output));
  assert.deepEqual(
    outputs.map((output) => output.includes("a master of the kind runners")),
    [false, true],
    outputs.join("\n"),
  );
});

it("run has the exit code of a listener in its only process", LOCUST_2, async () => {
  const { code, output } = await run("run gate.py --duration 2s --target HOST");
  assert.equal(code, 3, output);
});
