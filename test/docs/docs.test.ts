// Checks that the manual matches the code: generated pages are current, and what the text refers to exists.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { FILES, read, ROOT } from "../conventions/repository.ts";
import { loadPages } from "./pages.ts";
import { STATED_VERSION, VERSION } from "./version.ts";

const MARKDOWN = FILES.filter((file) => file.endsWith(".md"));
const TEXT_FILES = FILES.filter((file) => /\.(md|ts|sh|ya?ml|proto|txt)$|Dockerfile$/.test(file));

const withoutCodeBlocks = (file: string) => read(file).replace(/^```.*?^```/gms, "");

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(file: string) {
  return [...withoutCodeBlocks(file).matchAll(/^#+ (.*)/gm)].map(([, heading]) =>
    heading!
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

for (const page of await loadPages()) {
  it(`${page.FILE} is what \`npm run docs\` writes`, () => assert.equal(read(page.FILE), page.render()));
}

/** The relative links and pictures of a page, with their targets as paths from the root of the repository. */
function linksOf(file: string) {
  return [...withoutCodeBlocks(file).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)]+))?\)/g)].map(
    ([link, path, anchor]) => ({
      place: `${file}: ${link}`,
      target: path === "" ? file : join(dirname(file), path!),
      anchor,
    }),
  );
}

it("every relative link leads to a file and a heading that exist", () => {
  const broken = MARKDOWN.flatMap(linksOf).filter(
    ({ target, anchor }) =>
      !existsSync(join(ROOT, target)) || (anchor !== undefined && !anchorsOf(target).includes(anchor)),
  );
  assert.deepEqual(
    broken.map(({ place }) => place),
    [],
  );
});

it("every link in the package leads to a file or a folder of the package", () => {
  const listing = execFileSync("npm", ["pack", "--dry-run", "--json"], { cwd: ROOT, encoding: "utf8" });
  const packed: string[] = Object.values(JSON.parse(listing))[0].files.map(({ path }) => path);
  assert.ok(packed.includes("README.md") && !packed.some((file) => file.startsWith("docs/internals/")));
  const dead = packed
    .filter((file) => file.endsWith(".md"))
    .flatMap(linksOf)
    // The README is also the front page of the repository.
    .filter(({ place }) => place !== "README.md: ](CONTRIBUTING.md)")
    .filter(({ target }) => !packed.some((file) => file === target || file.startsWith(join(target, "/"))));
  assert.deepEqual(
    dead.map(({ place }) => place),
    [],
  );
});

it("the lock file, the changelog, the manifests and the manual have the version of package.json", () => {
  assert.equal(JSON.parse(read("package-lock.json")).version, VERSION);
  assert.equal(/^## (\S+)/m.exec(read("CHANGELOG.md"))![1], VERSION);
  // This finds a file that states the version and is missing from VERSIONED_FILES.
  const stale = TEXT_FILES.filter((file) => /^(k8s|docs|examples)\/|^README/.test(file)).filter((file) =>
    read(file)
      .match(STATED_VERSION)
      ?.some((stated) => stated !== VERSION),
  );
  assert.deepEqual(stale, []);
});

it("every source file or page that is named by its path exists", () => {
  const path = /(?<![\w/.-])(?:node|sim|test|bench|docs)\/[\w./-]+\.(?:ts|md)\b/g;
  // The runner's test names files in a tree that it makes up.
  const missing = TEXT_FILES.filter((file) => file !== "test/runner/runner.system.test.ts").flatMap((file) =>
    (read(file).match(path) ?? []).filter((named) => !FILES.includes(named)).map((named) => `${file}: ${named}`),
  );
  assert.deepEqual(missing, []);
});

it("every npm script that is named exists", () => {
  const { scripts } = JSON.parse(read("package.json"));
  const missing = TEXT_FILES.flatMap((file) =>
    [...read(file).matchAll(/npm run (?:-s )?([a-z]+(?:[:-][a-z]+)*)/g)]
      .filter(([, name]) => scripts[name!] === undefined)
      .map(([command]) => `${file}: ${command}`),
  );
  assert.deepEqual(missing, []);
});

it("a test or CI runs every command of the README", () => {
  const blocks = [...read("README.md").matchAll(/^```sh\n(.*?)^```/gms)].map(([, block]) =>
    block.replace(/ +#.*/g, "").trim().split("\n"),
  );
  // A new block needs a test. examples.system.test.ts runs the first one's test, and the second, which is for other tools.
  const [[install], , ofCluster, ...others] = blocks;
  assert.deepEqual(others, []);
  const ofCi = read(".ci/run").replace(/ \|\| status=\$\?$/gm, "");
  for (const command of read("README.md").match(/(?<=`)npm [^`]*/g))
    assert.ok(ofCi.includes(`\n${command}\n`), command);
  // test/kubernetes/up.nightly.test.ts types these three, and takes the first from the reference.
  assert.deepEqual(ofCluster, [
    /^## A swarm that stays$.*?^```sh\n([^\n]*)/ms.exec(read("docs/kubernetes.md"))![1],
    "loadswarm publish plan.yaml --to k8s://loadswarm",
    "kubectl -n loadswarm scale deployment/loadswarm --replicas=200",
  ]);
  // test/package/install.system.test.ts does this in two steps, so as to leave no file in the checkout.
  assert.equal(install, 'npm install -g "./$(npm pack --silent)"');
});
