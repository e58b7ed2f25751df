// Tests that what each release stored still opens whole. The releases wrote these files themselves, with record.ts.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { deserialize, serialize } from "node:v8";
import { generateKeyPair } from "@libp2p/crypto/keys";
import { peerIdFromPrivateKey } from "@libp2p/peer-id";
import { readSwarmKey } from "../../node/agent/config/config.ts";
import { Store } from "../../node/agent/history/store.ts";
import { readStoredRun } from "../../node/agent/history/stored-run.ts";
import { StateFile } from "../../node/agent/runtime/state-file.ts";
import { COMMAND_SPECS, OPTION_NAMES } from "../../node/cli/args/command-specs.ts";
import { COMMON } from "../../node/cli/args/common-options.ts";
import { resolveOptions } from "../../node/cli/args/options.ts";
import { breakpointOf } from "../../node/cli/breakpoint/verdict.ts";
import { LocalRuns } from "../../node/cli/follow/local-runs.ts";
import { parseCanonical } from "../../node/plan/parse.ts";
import { operatorOf, readOperatorKey } from "../../node/wire/permit.ts";
import { FakeIo, runCli } from "../cli/fake-io.ts";
import { temporaryFolder } from "../support/cli.ts";

const readJson = (file) => JSON.parse(fs.readFileSync(file, "utf8"));
const RELEASES = fs.globSync("[0-9]*", { cwd: import.meta.dirname });
/** The first releases printed no verdict, so their exit code says what it would have been. */
const WORD_OF_CODE = { 0: "PASSED", 99: "FAILED", 105: "INCOMPLETE", 111: "INCOMPLETE" };

async function output(...argv) {
  const { code, out, err } = await runCli(argv);
  assert.equal(code, 0, err);
  return out;
}

it("the last release has stored files", () => {
  const changelog = fs.readFileSync(new URL("../../CHANGELOG.md", import.meta.url), "utf8");
  const released = [...changelog.matchAll(/^## (\d+\.\d+)\.0 \(commit/gm)].map(([, version]) => version);
  assert.ok(RELEASES.includes(released[0]), `Record ${released[0]} with test/stored/record.ts.`);
});

it("plans with awkward names and selectors, which a release accepted, keep their meaning", () => {
  for (const { plan, selectors } of readJson(join(import.meta.dirname, "awkward-plans.json"))) {
    const text = JSON.stringify(plan);
    const parsed = parseCanonical(text);
    assert.ok(parsed.ok, text);
    // A plan has no selectors here if its URL has a key, which later releases mask.
    const read = parsed.plan.thresholds.map(({ metric, tags }) => [metric, { ...tags }]);
    if (selectors !== undefined) assert.deepEqual(read, selectors, text);
  }
});

for (const release of RELEASES)
  describe(`what ${release} stored`, () => {
    // Some readers also write, so they get a copy.
    const folder = temporaryFolder();
    fs.cpSync(join(import.meta.dirname, release), folder, { recursive: true });
    after(() => fs.rmSync(folder, { recursive: true }));
    const at = (path) => join(folder, path);
    const filesAt = (pattern) => fs.globSync(pattern, { cwd: folder }).map(at);
    const isAtLeast = (minor) => !release.startsWith("0.") || Number(release.split(".")[1]) >= minor;

    it("plans open", async () => {
      const plans = filesAt("plans/*.yaml");
      assert.ok(plans.length >= 9);
      for (const plan of plans) await output("validate", plan);
    });

    for (const [name, { exitCode, verdict }] of Object.entries(readJson(at("outcomes.json"))))
      it(`the summary "${name}" keeps its figures and its outcome in every format`, async () => {
        const file = at(`summaries/${name}.json`);
        const stored = readJson(file);
        const written = JSON.parse(await output("report", file, "--json", "-"));
        const { outcome: _outcome, ...figures } = stored;
        assert.partialDeepStrictEqual(written, figures);
        assert.equal(written.outcome?.exitCode ?? exitCode, exitCode);
        // The first releases stored no outcome, and a run in which every request failed has not tested its target.
        const word = verdict?.split(":")[0] ?? (name === "all-failed" ? "INCOMPLETE" : WORD_OF_CODE[exitCode]);
        if (stored.outcome !== undefined) assert.partialDeepStrictEqual(written.outcome, stored.outcome);
        for (const flags of [[], ["--summary-mode", "full"], ["--html", "-"], ["--markdown", "-"]]) {
          const report = await output("report", file, ...flags);
          assert.equal(/\b(PASSED|FAILED|INCOMPLETE)\b/.exec(report)?.[1], word, report);
          if (flags[0] !== "--html") assert.doesNotMatch(report, /NaN|undefined|damaged/);
        }
        const junit = await output("report", file, "--junit", "-");
        assert.equal(/<(failure|error)\b/.test(junit), word !== "PASSED", junit);
        assert.match(await output("report", file, "--csv", "-"), new RegExp(`,${stored.requests.total},`));
        assert.doesNotMatch(await output("compare", at("summaries/passed.json"), file), /NaN|undefined/);
      });

    if (release === "0.10")
      for (const [name, word] of [
        ["dropped", "PASSED"],
        ["all-failed", "INCOMPLETE"],
      ])
        it(`a gate adds only its comparison to the outcome of ${name}`, async () => {
          const file = at(`summaries/${name}.json`);
          const { err } = await runCli(["compare", file, file, "--max-worse", "50"]);
          assert.match(err, RegExp(`^${word}: `, "m"));
        });

    it("the config and its keys open", async () => {
      const argv = ["--config", at("config.yaml")];
      const { values } = await resolveOptions("agent", COMMAND_SPECS.agent, COMMON, OPTION_NAMES, argv, {});
      const operator = operatorOf(readOperatorKey(fs.readFileSync(at("operator.key"), "utf8")));
      assert.partialDeepStrictEqual(values, { name: "agent-1", operators: [operator], "allow-target": ["127.0.0.1"] });
      const key = at(values["swarm-key"]);
      assert.equal(Buffer.from(readSwarmKey(key)).toString().trim(), fs.readFileSync(key, "utf8").trim());
    });

    if (!isAtLeast(2)) return;

    it("the history opens", async () => {
      const store = new Store({ directory: at("state"), maxRuns: 10, maxBytes: 1e7 }, { warn: assert.fail });
      const [entry, ...others] = await store.entries();
      assert.deepEqual([entry.view.plan, entry.view.requests, entry.view.verdict, others], ["passed", 20, "pass", []]);
      const bytes = await store.read(entry);
      assert.partialDeepStrictEqual(readStoredRun(bytes), JSON.parse(bytes));
      assert.equal(await store.disk(), fs.readFileSync(at("state/id"), "utf8"));
    });

    // Only users' programs read this format, so today's writer must give the same fields for the same steps.
    it("the result of a breakpoint search has no field that today's lacks", () => {
      const stored = readJson(at("breakpoint.json"));
      assert.partialDeepStrictEqual(breakpointOf(stored.plan, stored.steps, stored.maxRate, "max-load"), stored);
    });

    if (!isAtLeast(5)) return;

    it("the local baseline opens", () => {
      const io = new FakeIo({ LOADSWARM_STATE_DIR: at("state") });
      const stored = filesAt("state/baselines/*/*.json").map(readJson);
      assert.equal(stored.length, 1);
      assert.partialDeepStrictEqual(new LocalRuns(io).read("passed"), stored);
      assert.equal(io.stderr.text, "");
    });

    it("an agent inherits the member state", { skip: process.platform !== "linux" && "it needs Linux" }, async () => {
      const key = await generateKeyPair("Ed25519");
      const owner = { id: peerIdFromPrivateKey(key).toString(), key, boundTo: "/ip4/127.0.0.1/tcp/7400" };
      const open = () => StateFile.open(at("restarted"), owner, { info() {}, warn: assert.fail });
      // The state is valid only on the machine and in the inode that it was written to, so it gets those of a new file.
      const first = open();
      const [file] = filesAt("restarted/agents/*");
      const contentOf = (path) => deserialize(fs.readFileSync(path).subarray(36));
      const stored = contentOf(filesAt("state/agents/*")[0]);
      const content = serialize({ ...stored, inode: contentOf(file).inode });
      const bytes = Buffer.concat([Buffer.alloc(4), hash("sha256", content, "buffer"), content]);
      bytes.writeUInt32BE(content.length);
      fs.writeFileSync(file, bytes);
      const second = open();
      assert.equal(stored.state.runs.length, 1);
      assert.deepEqual(second.inherited.state, stored.state);
      for (const one of [first, second]) one.close();
    });
  });
