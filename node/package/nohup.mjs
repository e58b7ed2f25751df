// Finds out whether the command was started with SIGHUP ignored, as `nohup` starts it.
//
// Node resets ignored signals before any of our code runs. node/loadswarm.sh can look earlier, but the installed command
// must be a Node program to work on Windows, so it goes by the other effects of `nohup`.
// @ts-check

import { readFileSync, readlinkSync } from "node:fs";
import { basename } from "node:path";
import { isatty } from "node:tty";

/** @returns {boolean} */
export function isUnderNohup() {
  const { LOADSWARM_NOHUP: stated, _: startedProgram = "" } = process.env;
  if (stated) return stated === "1";
  // nohup never leaves the output on a terminal.
  if (isatty(1) || isatty(2)) return false;
  // bash and zsh put the program that they start into this variable.
  if (basename(startedProgram) === "nohup") return true;
  try {
    return hasWriteOnlyInput() || isIgnoredByParent();
  } catch {
    // Only Linux has these files.
    return false;
  }
}

/** GNU's nohup replaces a terminal's input with /dev/null, which it opens for writing so that reading fails. */
function hasWriteOnlyInput() {
  const isNull = readlinkSync("/proc/self/fd/0") === "/dev/null";
  return isNull && /^flags:\s+\d*1$/m.test(readFileSync("/proc/self/fdinfo/0", "utf8"));
}

/** A shell script under nohup passes its ignored signals on. SIGHUP is the lowest bit of their mask. */
function isIgnoredByParent() {
  return /^SigIgn:\s+\w*[13579bdf]$/m.test(readFileSync(`/proc/${process.ppid}/status`, "utf8"));
}
