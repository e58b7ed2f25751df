// Helpers for tests that convert a file and send its plan to a recording target.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { parse } from "yaml";
import { runCli } from "../../cli/fake-io.ts";
import { startTarget } from "../../tools/artillery/loader/golden/target.ts";

export const folder = mkdtempSync(join(tmpdir(), "loadswarm-convert-"));
after(() => rmSync(folder, { recursive: true }));

export function write(name, text) {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** `send` gets the URL of a recording target. */
export async function receivedFrom(send) {
  const target = await startTarget();
  try {
    await send(`http://${target.host}`);
    return target
      .connections()
      .flat()
      .map((line) => line.replace(/ \| user-agent: curl\S*/, ""));
  } finally {
    target.close();
  }
}

export async function convertAndSend(args, secrets = {}, code = 0) {
  for (const [name, value] of Object.entries(secrets)) write(name, value);
  const converted = await runCli(["convert", ...args]);
  assert.equal(converted.code, 0, converted.err);
  const sent = await runCli(["debug", write("plan.yaml", converted.out), "--secrets-dir", folder]);
  assert.equal(sent.code, code, sent.out + sent.err);
  return { plan: parse(converted.out), notes: converted.err };
}
