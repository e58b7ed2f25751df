// Runs a file on an agent in the test's own process, and returns its summary with the exchanges of its examples.

import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { publishOn } from "../../node/cli/local/start-agent.ts";
import { load } from "../../node/loader/load.ts";
import { finalSummary, startOwnAgent } from "../tools/locust/runtime/support.ts";

/** The first of `files` is the test. `options` are those of `loadswarm run`. */
export async function runForExamples(files: Record<string, string>, options = {}, config = {}) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "loadswarm-examples-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder.path, name), text);
  const loaded = await load(join(folder.path, Object.keys(files)[0]), options, { env: process.env });
  assert.ok(loaded.ok, JSON.stringify(loaded.diagnostics));
  const running = await startOwnAgent(config);
  try {
    const run = await publishOn(running.agent, loaded.document, "plan", loaded.blobs);
    const summary = await finalSummary(running, run);
    const failureOf = (name: string, kind?: string) => {
      const found = summary.failures.find((one) => one.name === name && (kind ?? one.kind) === one.kind);
      assert.ok(found, `${name} is not in ${JSON.stringify(summary.failures.map((one) => [one.name, one.kind]))}`);
      return found;
    };
    return { summary, failureOf, exchanges: await running.agent.results.exchanges(run) };
  } finally {
    await running.leave();
  }
}
