// Tests, with real processes and files, that no output destroys another file and that one failure loses nothing else.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { upgraded } from "../../../node/summary/upgrade.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { shell, temporaryFolder } from "../../support/cli.ts";
import { MAIN } from "../../support/program.ts";
import { runCli } from "../fake-io.ts";

/** Creates a folder that holds a summary in s.json. `sh` runs a script there, in which `report` reads that summary. */
function scratch() {
  const folder = temporaryFolder();
  const at = (name: string) => join(folder, name);
  fs.writeFileSync(at("s.json"), JSON.stringify(fullSummary()));
  const functions = `loadswarm() { "${process.execPath}" "${MAIN}" "$@"; }; report() { loadswarm report s.json "$@"; }`;
  return {
    at,
    read: (name: string) => fs.readFileSync(at(name), "utf8"),
    names: () => fs.readdirSync(folder).sort(),
    report: (...args: string[]) => runCli(["report", at("s.json"), ...args]),
    sh: (script: string) => shell(`cd ${folder}; ${functions}; ${script}`),
  };
}

describe("an output is refused with 104, and nothing changes, if it would overwrite", () => {
  const { at, read, names, report, sh } = scratch();
  fs.mkdirSync(at("a/b"), { recursive: true });
  fs.symlinkSync("a/b", at("deep"));
  fs.symlinkSync("s.json", at("soft"));
  fs.linkSync(at("s.json"), at("hard"));
  fs.symlinkSync("new", at("dangling"));
  fs.writeFileSync(at("config.yaml"), "log-level: warn\n");
  const reads = /s\.json, which this command reads/;
  const other = /--junit .* would overwrite the output of --json/;
  const rows: [string, string[], RegExp][] = [
    ["the summary", ["--html", at("s.json")], reads],
    ["the summary through a symlink", ["--html", at("soft")], reads],
    ["the summary through a hard link", ["--html", at("hard")], reads],
    ["the config file", ["--config", at("config.yaml"), "--json", at("config.yaml")], /config\.yaml, which/],
    ["another output", ["--json", at("new"), "--junit", at("new")], other],
    ["another output through a dangling symlink", ["--json", at("new"), "--junit", at("dangling")], other],
    ["another output through a linked folder", ["--json", at("a/new"), "--junit", `${at("deep")}/../new`], other],
  ];
  for (const [what, args, message] of rows) {
    it(what, async () => {
      const before = [names(), read("s.json"), read("config.yaml")];
      const { code, out, err } = await report(...args);
      assert.deepEqual([code, out], [104, ""]);
      assert.match(err, message);
      assert.deepEqual([names(), read("s.json"), read("config.yaml")], before);
    });
  }

  it("the file on stdin", async () => {
    const { code, stderr } = await sh("loadswarm report - --html s.json < s.json");
    assert.equal(code, 104);
    assert.match(stderr, /would overwrite the file on stdin/);
  });

  it("a key, in every command that has outputs", async () => {
    await runCli(["keygen", "--out", at("swarm.key")]);
    await runCli(["keygen", "--operator", "--out", at("operator.key")]);
    for (const key of ["swarm.key", "operator.key"]) {
      const before = read(key);
      for (const command of [["report", at("s.json")], ["watch", "--to", "127.0.0.1:9"], ["demo"], ["sim"]]) {
        const { code, out, err } = await runCli([...command, "--html", at(key)]);
        assert.deepEqual([code, out, read(key)], [104, "", before]);
        assert.match(err, /would overwrite a key file/);
      }
    }
  });
});

it("a name that no file can have is refused", async () => {
  const { at, names, report } = scratch();
  for (const file of ["", `${at("new")}/`, at("s.json/x")]) assert.equal((await report(`--json=${file}`)).code, 104);
  assert.deepEqual(names(), ["s.json"]);
});

it("a file is replaced in one step, and keeps its mode and the symlinks to it", async () => {
  const { at, read, names, report } = scratch();
  fs.writeFileSync(at("old.json"), "earlier");
  fs.chmodSync(at("old.json"), 0o640);
  fs.symlinkSync("old.json", at("latest"));
  fs.symlinkSync("new.xml", at("dangling"));
  const reader = fs.openSync(at("old.json"), "r");
  const long = "x".repeat(255);
  assert.equal((await report("--json", at("latest"), "--junit", at("dangling"), "--html", at(long))).code, 0);
  assert.equal(fs.readFileSync(reader, "utf8"), "earlier");
  fs.closeSync(reader);
  assert.deepEqual(JSON.parse(read("old.json")), upgraded(fullSummary()));
  assert.match(read("new.xml"), /<\/testsuites>/);
  assert.deepEqual([fs.readlinkSync(at("latest")), fs.readlinkSync(at("dangling"))], ["old.json", "new.xml"]);
  assert.equal(fs.statSync(at("old.json")).mode & 0o777, 0o640);
  assert.equal(fs.statSync(at("new.xml")).mode, fs.statSync(at("s.json")).mode);
  assert.deepEqual(names(), ["dangling", "latest", "new.xml", "old.json", "s.json", long]);
});

it("a write that fails halfway keeps the earlier result, and the other outputs are written", async () => {
  const { at, read, names, sh } = scratch();
  fs.writeFileSync(at("page.html"), "earlier");
  // The limit on the size of files lets the check and the JUnit file pass, but not the page.
  const { code, stdout, stderr } = await sh("ulimit -f 4; report --json /dev/full --junit j.xml --html page.html");
  assert.equal(code, 1);
  assert.match(stderr, /cannot write page\.html: EFBIG.*; cannot write \/dev\/full: its disk is full/);
  assert.match(stdout, /^FAILED: /);
  assert.match(read("j.xml"), /<\/testsuites>/);
  assert.deepEqual([read("page.html"), names()], ["earlier", ["j.xml", "page.html", "s.json"]]);
});

it("a disk that is already full is refused", async () => {
  const { names, sh } = scratch();
  assert.deepEqual([(await sh("ulimit -f 0; report --json new.json")).code, names()], [104, ["s.json"]]);
});

it("pipes, devices and open descriptors are written to and stay what they are", async () => {
  const { at, read, sh } = scratch();
  const { code, stderr } = await sh(
    `set -e; mkfifo fifo; cat fifo > piped & report --json fifo --junit /dev/null --html /dev/null; wait
     echo earlier > log; exec 3> third; ln third same; report --json /dev/stdout --junit /dev/fd/3 >> log`,
  );
  assert.equal(code, 0, stderr);
  assert.deepEqual(JSON.parse(read("piped")), upgraded(fullSummary()));
  assert.ok(fs.statSync(at("fifo")).isFIFO());
  assert.equal(read("log"), `earlier\n${read("piped")}`);
  assert.match(read("same"), /<\/testsuites>/);
});
