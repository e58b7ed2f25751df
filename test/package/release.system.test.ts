// Runs the script of the release workflow, and checks the workflows. install.system.test.ts installs such a package.
// Needs: kubernetes, actionlint

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, rmSync, symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { after, it } from "node:test";
import { parse } from "yaml";
import { read, ROOT } from "../conventions/repository.ts";
import { helmMissing, objectsOf, PROGRAM_FOLDERS, tool } from "../kubernetes/manifest.ts";
import { temporaryFolder } from "../support/cli.ts";

const { version, dependencies, devDependencies } = JSON.parse(read("package.json"));
const skipWithout = (missing) => ({ skip: !process.env.CI && (missing ?? false) });
const IMAGE = "registry.test/team/swarm";
const github = { GITHUB_SERVER_URL: "https://github.test", GITHUB_REPOSITORY: "team/swarm" };
const env = {
  ...process.env,
  ...github,
  SYSTEM_RUNNER: "",
  LAPTOP_RESULT: "failure",
  PATH: PROGRAM_FOLDERS.join(delimiter),
};
const run = (program, args, cwd = ROOT) => execFileSync(program, args, { cwd, env, encoding: "utf8" });
const folder = temporaryFolder();
after(() => rmSync(folder, { recursive: true }));

it("builds a package, a chart that renders and a bill of materials", skipWithout(helmMissing), () => {
  run(".ci/release", [version, folder, IMAGE]);
  run("sha256sum", ["--check", "SHA256SUMS"], folder);
  assert.match(run("tar", ["-tzf", `loadswarm-${version}.tgz`], folder), /^package\/node\/package\/launcher\.mjs$/m);
  const objects = objectsOf(run("helm", ["template", "loadswarm", `loadswarm-chart-${version}.tgz`], folder));
  const [pods] = objects.flatMap(({ spec }) => spec?.template ?? []);
  assert.equal(pods.spec.containers[0].image, `${IMAGE}:${version}`);
  const unpacked = join(folder, "package");
  run("tar", ["-xzf", `loadswarm-${version}.tgz`], folder);
  symlinkSync(join(ROOT, "node_modules"), join(unpacked, "node_modules"));
  const made = run(process.execPath, ["node/main.ts", "up", "k8s://a", "--locust", "--dry-run"], unpacked);
  assert.ok(made.includes(`image: ${IMAGE}-locust:${version}\n`));
  const names = JSON.parse(readFileSync(join(folder, `loadswarm-${version}.cdx.json`))).components.map(
    ({ name }) => name,
  );
  assert.deepEqual(
    Object.keys(dependencies).filter((name) => !names.includes(name)),
    [],
  );
  assert.ok("oxlint" in devDependencies && !names.includes("oxlint"));
  const notes = readFileSync(join(folder, "notes.md"), "utf8");
  assert.match(notes, /^\n### /);
  assert.doesNotMatch(notes, /\]\((?!https:|#)/);
  assert.match(notes, /### Not tested\n\n- .*nightly.*: `cluster-one-test`, .*\n- .*macOS.*\n$/);
});

it("refuses a tag that is not the package's version", skipWithout(helmMissing), () => {
  const { status, stderr } = spawnSync(".ci/release", ["99.0.0", join(folder, "other")], {
    cwd: ROOT,
    env,
    encoding: "utf8",
  });
  assert.deepEqual([status, stderr], [2, `.ci/release: package.json has the version ${version}, and not 99.0.0.\n`]);
});

it("needs only hosted runners for a release, unless another is configured", () => {
  const jobsOf = (name) => parse(read(`.github/workflows/${name}.yml`)).jobs;
  for (const job of ["release", "test", "nightly", "groups"].flatMap((name) => Object.values(jobsOf(name))))
    if (job.uses === undefined && job["runs-on"] !== "ubuntu-latest")
      assert.match(job.if, /^vars\.SYSTEM_RUNNER != ''/);
  const required = jobsOf("release").release.if.match(/(?<=needs\.)\w+(?=\.result == 'success')/g);
  assert.deepEqual(required, ["test", "nightly"]);
});

it(
  "has workflows that pass actionlint",
  skipWithout(tool("actionlint") ? null : "actionlint is not installed."),
  () => {
    const { status, stdout } = spawnSync(tool("actionlint"), { cwd: ROOT, encoding: "utf8" });
    assert.deepEqual([status, stdout], [0, ""]);
  },
);
