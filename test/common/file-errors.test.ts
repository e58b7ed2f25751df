// Tests the reasons that a user is given when a file cannot be read or written.

import assert from "node:assert/strict";
import fs, { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { fileReason } from "../../node/common/file-errors.ts";

const FOLDER = mkdtempSync(join(tmpdir(), "loadswarm-test-"));
after(() => rmSync(FOLDER, { recursive: true }));
writeFileSync(join(FOLDER, "file"), "");

function thrown(act: () => unknown): unknown {
  try {
    act();
  } catch (error) {
    return error;
  }
  return assert.fail("nothing was thrown");
}

function onFullDisk(): void {
  const full = openSync("/dev/full", "w");
  try {
    writeFileSync(full, "x");
  } finally {
    closeSync(full);
  }
}

describe("fileReason explains why a file", () => {
  const rows: readonly [string, "read" | "write", () => unknown, string][] = [
    ["that does not exist", "read", () => readFileSync(join(FOLDER, "none")), "there is no such file"],
    ["in a missing folder", "write", () => writeFileSync(join(FOLDER, "none/file"), ""), "there is no such folder"],
    ["that is a folder", "read", () => readFileSync(FOLDER), "it is a folder"],
    [
      "whose parent is a file",
      "write",
      () => writeFileSync(join(FOLDER, "file/file"), ""),
      "a part of its path is not a folder",
    ],
    ["on a full disk", "write", onFullDisk, "its disk is full"],
    [
      "of another user",
      "write",
      () => {
        throw Object.assign(new Error("no"), { code: "EACCES" });
      },
      "this user may not write it",
    ],
    [
      "with an unexpected error",
      "read",
      () => {
        throw new Error("larger than 1 MiB");
      },
      "larger than 1 MiB",
    ],
  ];
  for (const [which, operation, act, reason] of rows)
    it(`${which} cannot be ${operation === "read" ? "read" : "written"}`, () =>
      assert.equal(fileReason(thrown(act), operation), reason));
});

it("a folder that cannot be made on a read-only disk is not called missing", (t) => {
  const failure = (code) => Object.assign(new Error(code), { code, syscall: "mkdir", path: "/state/runs" });
  t.mock.method(fs, "accessSync", (path) => {
    throw Object.assign(failure(path === "/state" ? "EROFS" : "ENOENT"), { syscall: "access" });
  });
  syncBuiltinESMExports();
  const reason = fileReason(failure("ENOENT"), "write");
  t.mock.restoreAll();
  syncBuiltinESMExports();
  assert.equal(reason, "its disk is read-only");
});
