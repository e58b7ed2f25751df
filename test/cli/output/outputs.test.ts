// Tests that output files are checked before a run and left unchanged by the check.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { guarded } from "../../../node/cli/output/guarded-stream.ts";
import { checkOutputs, writeOutputs } from "../../../node/cli/output/outputs.ts";
import { fullSummary } from "../../summary/summaries.ts";
import { temporaryFolder } from "../../support/cli.ts";
import { FakeIo } from "../fake-io.ts";

const FOLDER = temporaryFolder();
const LOOP = join(FOLDER, "loop");
symlinkSync(LOOP, LOOP);

describe("before a run", () => {
  it("writable files are left unchanged", () => {
    const [old, fresh] = [join(FOLDER, "old.json"), join(FOLDER, "fresh.xml")];
    writeFileSync(old, "before");
    checkOutputs({ json: old, junit: fresh, html: null }, [], new FakeIo());
    assert.deepEqual([readFileSync(old, "utf8"), existsSync(fresh)], ["before", false]);
  });

  it("a dangling symlink is kept, and its target is not created", () => {
    const [link, file] = [join(FOLDER, "link.json"), join(FOLDER, "linked.json")];
    symlinkSync(file, link);
    checkOutputs({ json: link, junit: null, html: null }, [], new FakeIo());
    assert.deepEqual([readlinkSync(link), existsSync(file)], [file, false]);
  });

  it("stdout and pipes are not opened, because a reader would see end-of-file", () => {
    const pipe = join(FOLDER, "pipe");
    execFileSync("mkfifo", [pipe]);
    checkOutputs({ json: "-", junit: null, html: null }, [], new FakeIo());
    checkOutputs({ json: pipe, junit: null, html: null }, [], new FakeIo());
  });

  const rows: readonly [string, string, RegExp][] = [
    ["a folder", FOLDER, /: it is a folder$/],
    ["a file in a missing folder", join(FOLDER, "none/x.json"), /: there is no such folder$/],
    ["a link to itself", LOOP, /: ELOOP: /],
    ["a name that is too long", join(FOLDER, "x".repeat(300)), /: ENAMETOOLONG: /],
  ];
  for (const [what, file, message] of rows) {
    it(`${what} is rejected`, () => {
      const flags = [
        [{ json: file, junit: null, html: null }, /--json -/],
        [{ json: null, junit: file, html: null }, /--junit -/],
      ] as const;
      for (const [options, hint] of flags) {
        assert.throws(
          () => checkOutputs(options, [], new FakeIo()),
          (error: Error & { code?: string; hint?: string }) => {
            assert.match(error.message, message);
            assert.match(error.hint!, hint);
            return error.code === "USAGE";
          },
        );
      }
    });
  }
});

describe("after a run", () => {
  for (const [what, html] of [
    ["a file", join(FOLDER, "gone/page.html")],
    ["a device", "/dev/full"],
  ]) {
    it(`${what} that cannot be written fails the verdict, in the text and in the other files`, async () => {
      const [io, json] = [new FakeIo(), join(FOLDER, `${what}.json`)];
      const outcome = { result: "passed", exitCode: 0, reasons: [], headline: "", findings: [] };
      await assert.rejects(writeOutputs(fullSummary({ outcome }), { json, junit: null, html }, io), { exitCode: 1 });
      assert.match(io.stdout.text.match(/^(?:PASSED|FAILED).*/gm).at(-1), /^FAILED: cannot write/);
      const written = JSON.parse(readFileSync(json, "utf8")).outcome;
      assert.deepEqual([written.result, written.exitCode], ["failed", 1]);
    });
  }
});

it("the whole reason of a failure goes to stderr if no text summary shows it", async () => {
  const reason = `no login ${"for this user ".repeat(20)}END`;
  const failed = fullSummary({ state: "aborted", abort: { cause: "setup", reason } });
  const files = { json: null, junit: null, html: null };
  for (const options of [
    { hasText: false },
    { "summary-mode": "disabled" },
    { hasText: false, endsWithVerdict: true },
  ]) {
    const io = new FakeIo();
    await writeOutputs(failed, { ...files, ...options }, io);
    assert.equal(io.stderr.text, `the run failed: setup failed: ${reason}; no load was sent\n`);
  }
  for (const [change, text] of [
    [{}, /^$/],
    [{ unsentVariables: ["TOKEN"] }, /^variable not sent: the test read TOKEN, /],
  ]) {
    const io = new FakeIo();
    await writeOutputs(fullSummary({ thresholds: [], ...change }), { ...files, hasText: false }, io);
    assert.match(io.stderr.text, text);
  }
});

it("every format has the same bytes in a pipe as in a file", async () => {
  const summary = { ...fullSummary(), plan: "a\tb\u202e" };
  for (const format of ["json", "junit", "html", "csv", "markdown"]) {
    const [io, file] = [new FakeIo(), join(FOLDER, `same.${format}`)];
    const write = (name) =>
      writeOutputs(
        summary,
        { json: null, junit: null, html: null, [format]: name, hasText: false },
        { ...io, stdout: guarded(io.stdout), onInterrupt: () => () => {} },
      );
    await write("-");
    await write(file);
    assert.equal(io.stdout.text, readFileSync(file, "utf8"), format);
  }
});

it("other text keeps its tabs and the ends of its lines, and no other control character", () => {
  const { stdout } = new FakeIo();
  guarded(stdout).write("a\tb\r\nc\rd\x1b\n");
  assert.equal(stdout.text, "a\tb\r\nc\\u000dd\\u001b\n");
});
