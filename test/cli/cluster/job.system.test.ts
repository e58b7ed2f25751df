// Tests what `loadswarm job` prints and refuses. The cluster's test runs such Jobs.

import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { it } from "node:test";
import { COMMAND_SPECS } from "../../../node/cli/args/command-specs.ts";
import { resolveOptions } from "../../../node/cli/args/options.ts";
import { yamlOf } from "../../../node/cli/cluster/objects.ts";
import { checkSchedule } from "../../../node/cli/cluster/schedule.ts";
import { Differences } from "../../../node/cli/follow/differences.ts";
import { FakeCluster, pod } from "../../client/kubernetes/fake-cluster.ts";
import { CERTIFICATE } from "../../engine/certificate.ts";
import { objectsOf } from "../../kubernetes/manifest.ts";
import { refusalsOf } from "../../kubernetes/restricted.ts";
import { runMaker } from "../../summary/noisy-runs.ts";
import { FakeIo, runCli } from "../fake-io.ts";

const cluster = new FakeCluster({ secrets: { login: { HOST: "hidden.test" } } });
const planOf = (step, target = "http://shop.test") =>
  JSON.stringify({
    name: "My_Plan",
    target,
    scenarios: { s: { executor: "constant-vus", vus: 1, duration: "1s", flow: [step] } },
  });
const BINARY = Buffer.from([0, 255, 13, 10]);
const FILES = {
  "work/test.js":
    'import "../lib/a b.js";\nimport "pkg";\nopen("data/body.bin", "b");\nexport default function () {}\n',
  "lib/a b.js": "\texport const on = 1;\r\n",
  "work/data/body.bin": BINARY,
  "work/node_modules/pkg/package.json": '{\n\t"main": "lib/main.js"\n}\n',
  "work/node_modules/pkg/lib/main.js": "export const yes = 1;",
  "work/absolute.js": `open("${cluster.folder}/work/data/body.bin", "b");\nexport default function () {}`,
  "work/plan.yaml": planOf({ get: "/" }),
  "work/env.yaml": planOf({ get: "/" }, "http://{{ env.HOST }}"),
  "work/large.txt": "a".repeat(2 ** 20 + 1),
};
for (const [name, content] of Object.entries(FILES)) {
  mkdirSync(dirname(`${cluster.folder}/${name}`), { recursive: true });
  writeFileSync(`${cluster.folder}/${name}`, content);
}
process.chdir(`${cluster.folder}/work`);

const job = (args, env = {}) => runCli(["job", ...args], new FakeIo({ ...cluster.env, ...env }));

async function printed(...args) {
  const { code, out, err } = await job([...args, "--image", "r.test/l:1"]);
  assert.equal(code, 0, err);
  const objects = objectsOf(out);
  const { spec } = objects.at(-1);
  const podSpec = (spec.jobTemplate?.spec ?? spec).template.spec;
  return { out, objects, pod: podSpec, container: podSpec.containers[0] };
}

it("mounts a script's modules, packages and data where they lie, byte for byte, in a restricted pod", async () => {
  const { objects, pod, container } = await printed(`${cluster.folder}/work/test.js`);
  const [{ data, binaryData }] = objects;
  const mounted = container.volumeMounts
    .filter(({ subPath, mountPath }) => subPath && mountPath.startsWith("/test/"))
    .map(({ mountPath, subPath }) => [
      mountPath,
      subPath in data ? Buffer.from(data[subPath]) : Buffer.from(binaryData[subPath], "base64"),
    ]);
  const expected = Object.entries(FILES)
    .slice(0, 5)
    .map(([name, content]) => [`/test/${name}`, Buffer.from(content)]);
  assert.deepEqual(Object.fromEntries(mounted), Object.fromEntries(expected));
  assert.deepEqual([container.workingDir, container.args[1], refusalsOf(pod)], ["/test/work", "test.js", []]);
});

it("gives the Job the user's authorities, and lets it tell which missed files the user has", async (t) => {
  const { out } = await job(["test.js", "--image", "l:1"], { SSL_CERT_FILE: cluster.write("ca.pem", CERTIFICATE) });
  const [{ data }, { spec }] = objectsOf(out);
  const [{ env, volumeMounts }] = spec.template.spec.containers;
  const textAt = (variable) => {
    const { value } = env.find(({ name }) => name === variable);
    return data[volumeMounts.find(({ mountPath }) => mountPath === value).subPath];
  };
  assert.ok(textAt("SSL_CERT_FILE").includes(CERTIFICATE.trim()));
  assert.doesNotMatch(out, /large\.txt/);

  mkdirSync("../pod");
  process.chdir("../pod");
  t.after(() => process.chdir("../work"));
  const inPod = new Differences(
    { source: "test.js" },
    { JOB_LEFT_BEHIND: cluster.write("hashes", textAt("JOB_LEFT_BEHIND")) },
  );
  const missedFiles = ["large.txt", "nowhere.txt", "*.yaml", "data/*"].map((name) => ({ name, found: 0 }));
  const { differences } = inPod.addTo({ ...runMaker(0)(), missedFiles });
  assert.deepEqual(
    differences.map(({ name }) => name),
    ["large.txt", "*.yaml"],
  );
});

it("gives the Job its baselines, and refuses a damaged one", async () => {
  writeFileSync("before.json", JSON.stringify(runMaker(0)()));
  const flags = ["--baseline", `${cluster.folder}/work/before.json`, "--baseline", "a-run", "--max-worse", "10"];
  const { container } = await printed("plan.yaml", ...flags);
  assert.deepEqual(container.args.slice(2, 5), ["--baseline=before.json", "--baseline=a-run", "--max-worse=10"]);
  assert.ok(container.volumeMounts.some(({ mountPath }) => mountPath === "/test/before.json"));
  assert.match((await job(["plan.yaml", "--baseline", "plan.yaml"])).err, /plan\.yaml is not a run summary/);
});

it("gives the Job's publish the same options, and Kubernetes nothing to expand in them", async () => {
  const flags = [
    "--rate",
    "0.5",
    "-d",
    "forever",
    "--timeout",
    "1m30s",
    "-H",
    "A: $(B), $$",
    "-H",
    "C: $1",
    "--http2",
    "--json",
    "-",
  ];
  const { objects, container } = await printed(
    "http://shop.test/",
    ...flags,
    "--schedule",
    "@daily",
    "--to",
    "k8s://load",
  );
  assert.deepEqual(
    objects.map(({ kind, metadata }) => [kind, metadata.namespace]),
    [["CronJob", "load"]],
  );
  const expanded = container.args
    .slice(1)
    .map((arg) => arg.replaceAll(/\$\$|\$\(\w+\)/g, (found) => (found === "$$" ? "$" : "uid")));
  const valuesOf = async (argv) =>
    (await resolveOptions("publish", COMMAND_SPECS.publish, [], new Set(), argv, {})).values;
  const {
    to,
    key,
    "token-file": token,
    "operator-key": operator,
    "own-run": owns,
    ...inJob
  } = await valuesOf(expanded);
  assert.partialDeepStrictEqual(await valuesOf(["http://shop.test/", ...flags]), inJob);
  assert.deepEqual(
    [to, key, owns, token !== null, operator !== null],
    [["http://loadswarm-api:7480"], "uid", true, true, true],
  );
});

it("checks a test with the variables of its Secret, and prints none of them", async () => {
  const { out, objects, container } = await printed("env.yaml", "--env-from", "login");
  assert.deepEqual([objects[1].metadata.name, container.envFrom[0]], ["my-plan", { secretRef: { name: "login" } }]);
  assert.ok(!out.includes("hidden"));
});

it("gives the Job the value of a variable that --include-env names, and says so", async () => {
  const { out, err } = await job(["test.js", "--image", "l:1", "--include-env", "HOST"], { HOST: "$(a)" });
  assert.match(err, /the Job shows the value of HOST/);
  const [{ args, env }] = objectsOf(out)[1].spec.template.spec.containers;
  assert.deepEqual([env[0], args.includes("--include-env=HOST")], [{ name: "HOST", value: "$$(a)" }, true]);
  assert.doesNotMatch((await printed("test.js", "--env-from", "login", "--include-env", "HOST")).out, /hidden/);
});

it("gives a CronJob its time zone and skips a late run", async () => {
  for (const timeZone of ["Europe/Berlin", "Asia/Kolkata", "America/Argentina/Buenos_Aires", "Etc/GMT+5", "UTC"]) {
    const { objects } = await printed("http://shop.test/", "--schedule", "0 3 * * *", "--time-zone", timeZone);
    assert.partialDeepStrictEqual(objects[0].spec, { timeZone, startingDeadlineSeconds: 120 });
  }
});

it("runs as the user that the cluster has given the agents, and says which value of the chart a Job needs", async () => {
  const agent = pod("a", "");
  const { spec } = agent.object;
  const { env } = new FakeCluster({ pods: [agent] });
  const args = ["http://shop.test/", "--to", "k8s://load"];
  assert.match((await job(args, env)).err, /without the Service loadswarm-api.*api\.enabled/s);
  spec.containers[0].ports.push({ name: "api" });
  spec.securityContext = { fsGroup: 1000680000 };
  const [made] = objectsOf((await job(args, new FakeCluster({ pods: [agent] }).env)).out);
  const { runAsUser, runAsGroup, fsGroup } = made.spec.template.spec.securityContext;
  assert.deepEqual([runAsUser, runAsGroup, fsGroup], [undefined, undefined, 1000680000]);
});

const DAILY = ["plan.yaml", "--schedule", "@daily", "--time-zone"];
const REFUSALS = {
  "an unknown time zone": [[...DAILY, "Europe/Atlantis"], /is not a time zone/],
  "a time zone in lower case": [[...DAILY, "europe/berlin"], /Write it as Europe\/Berlin/],
  "an offset as a time zone": [[...DAILY, "+01:00"], /is not a time zone/],
  "an abbreviation as a time zone": [[...DAILY, "PST"], /is not a time zone/],
  "a time zone without a schedule": [["plan.yaml", "--time-zone", "UTC"], /needs --schedule/],
  "a bad schedule": [["plan.yaml", "--schedule", "61 * * * *"], /has no valid minute/],
  "files beyond 1 MiB": [
    ["http://shop.test/", "--body-file", "large.txt"],
    /a ConfigMap holds 1 MiB.*Shrink large.txt/s,
  ],
  "a variable that only the shell has": [["env.yaml"], /HOST/],
  "a variable that the shell lacks": [["plan.yaml", "--include-env", "NOPE"], /NOPE names no variable/],
  "the shell's PATH": [["test.js", "--include-env", "PATH"], /needs the PATH of its image/],
  "an absolute path in a script": [["absolute.js"], /would not load in a Job: .*body.bin/],
  "a file for a report": [["plan.yaml", "--html", "report.html"], /--html would vanish/],
  "a bad name": [["plan.yaml", "--name", "My_Job"], /is not a name in Kubernetes/],
  "the name of the agents' ConfigMap": [["plan.yaml", "--name", "loadswarm"], /agents' ConfigMap/],
  stdin: [["-"], /cannot read its test from stdin/],
  "a namespace without agents": [["plan.yaml"], /has no agents.*loadswarm up/s],
};
for (const [name, [args, message]] of Object.entries(REFUSALS)) {
  it(`refuses ${name}, and prints no object`, async () => {
    const { code, out, err } = await job(args, { HOST: "shell.test" });
    assert.match(err, message);
    assert.deepEqual([code, out], [104, ""]);
  });
}

it("takes the schedules that Kubernetes takes", () => {
  for (const good of [
    "* * * * *",
    "*/5 0-23/2 1,15 JAN-dec sun",
    "0 3 ? * 1-5",
    "5/10 * * * *",
    "@hourly",
    "@every 1h30m",
  ])
    checkSchedule(good);
  const bad = [
    "",
    "* * * *",
    "* * * * * *",
    "* 24 * * *",
    "* * 0 * *",
    "* * * * 7",
    "*/0 * * * *",
    "5-1 * * * *",
    "x * * * *",
  ];
  for (const each of [...bad, "* * * mon *", "1,,2 * * * *", "@reboot", "TZ=UTC * * * * *"])
    assert.throws(() => checkSchedule(each), { code: "USAGE" }, each);
});

it("does not take the name of another test's Job, unless it is given", async () => {
  const agent = pod("a", "");
  agent.object.spec.containers[0].ports.push({ name: "api" });
  const { objects } = await printed("plan.yaml");
  const io = () => new FakeIo(new FakeCluster({ pods: [agent], objects }).env);
  const again = (...args) => runCli(["job", "plan.yaml", "--to", "k8s://load", ...args], io());
  assert.equal((await again()).code, 0);
  assert.match((await again("--target", "http://other.test")).err, /the Job my-plan .* has another test/);
  assert.equal((await again("--target", "http://other.test", "--name", "my-plan")).code, 0);
});

it("tells the Jobs of one script apart by the URL in its variables, and by nothing else in them", async () => {
  const agent = pod("a", "");
  agent.object.spec.containers[0].ports.push({ name: "api" });
  writeFileSync("shop.js", 'import http from "k6/http";\nexport default () => http.get(__ENV.URL + __ENV.BUILD);');
  const flags = (host, build) => ["shop.js", "-e", `URL=http://${host}/`, "-e", `BUILD=${build}`];
  const { objects } = await printed(...flags("a.test", 1));
  const { env } = new FakeCluster({ pods: [agent], objects });
  const again = (...args) => runCli(["job", ...args, "--to", "k8s://load"], new FakeIo(env));
  assert.equal((await again(...flags("a.test", 2))).code, 0);
  assert.match((await again(...flags("b.test", 1))).err, /the Job shop .* has another test or target/);
});

it("keeps the control characters of an argument", async () => {
  const { container } = await printed("http://shop.test/", "--body", "a\tb\n\u202e\x85c");
  assert.ok(container.args.includes("--body=a\tb\n\u202e\x85c"), container.args.join());
});

it("keeps a value that is only white space", () => {
  const objects = [{ kind: "ConfigMap", metadata: { name: "a" }, data: { blank: "  \n" } }];
  assert.deepEqual(objectsOf(yamlOf(objects)), objects);
});

it("refuses to print a credential in an argument, a variable or a file, and shows how to make a Secret", async () => {
  const VALUE = "tok_4f9a1c77e2b04d5f";
  const files = {
    "key.js": ['open("client.pem");', "client.pem", `-----BEGIN PRIVATE KEY-----\n${"MIIE".repeat(9)}${VALUE}\n`],
    "rows.js": ['open("rows.csv");', "rows.csv", `user,password\nann,${VALUE}\n`],
    "code.js": ['import "./login.js";', "login.js", `export const token = "${VALUE}";`],
  };
  for (const [script, [code, name, content]] of Object.entries(files)) {
    writeFileSync(script, `${code}\nexport default function () {}`);
    writeFileSync(name, content);
  }
  for (const args of [
    ["plan.yaml", "-e", `API_TOKEN=${VALUE}`],
    ["test.js", "--include-env", "DATABASE_URL"],
    ["http://shop.test/", "-H", `Authorization: Bearer ${VALUE}`],
    [`http://shop.test/?api_key=${VALUE}`],
    ...Object.keys(files).map((script) => [script]),
  ]) {
    const { code, out, err } = await job([...args, "--image", "l:1"], { DATABASE_URL: `mysql://app:${VALUE}@db` });
    assert.deepEqual([code === 0, out, err.includes(VALUE)], [false, "", false], args.join(" "));
    assert.match(err.replace(/\s+/g, " "), /kubectl -n loadswarm create secret generic/);
  }

  const { out, pod, container } = await printed("rows.js", "--files-from", "accounts");
  assert.ok(!out.includes(VALUE));
  const { name, subPath } = container.volumeMounts.find(({ mountPath }) => mountPath === "/test/rows.csv");
  const { secret } = pod.volumes.find((volume) => volume.name === name);
  assert.deepEqual([secret.secretName, secret.items], ["accounts", [{ key: "rows.csv", path: subPath }]]);
});
