// A reporter for `node --test` that writes what main.ts needs to know as one line of JSON for each event.

import { relative, resolve } from "node:path";
import type { TestEvent } from "node:test/reporters";
import { inspect } from "node:util";

/** This is enough for the difference between two summaries. `node --test FILE` prints everything. */
const MAX_MESSAGE_LENGTH = 3000;
const MAX_STACK_FRAMES = 3;

/** Each report follows this character, as tests in the reporter's process print to the same stream. The last is empty. */
export const REPORT_MARK = "\x1e";

export type Report = { readonly file: string } & (
  | { readonly type: "passed" | "failed" | "skipped"; readonly name: string; readonly message?: string }
  | { readonly type: "output"; readonly message: string }
  | { readonly type: "started" }
  | { readonly type: "ended"; readonly durationMs: number; readonly hasPassed: boolean }
);

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  // The cells of a table have the same names in each suite. Node reports a start just before its result, also for concurrent tests.
  const names: string[] = [];
  for await (const event of events) {
    if (event.type === "test:start") names[event.data.nesting] = event.data.name;
    const found = reportOf(event, names);
    // JSON leaves Unicode's line separators as they are, and readline would split there.
    if (found !== undefined) yield `${REPORT_MARK}${JSON.stringify(found).replace(/[\u2028\u2029]/g, " ")}\n`;
  }
  yield `${REPORT_MARK}\n`;
}

function reportOf({ type, data }: TestEvent, names: string[]): Report | undefined {
  const path = data?.entryFile ?? data?.file;
  if (path === undefined) return undefined;
  const file = relative(".", path);
  if (type === "test:stdout" || type === "test:stderr") return { type: "output", file, message: data.message };
  if (type === "test:diagnostic") return { type: "output", file, message: `${data.message}\n` };
  // Node treats each file as a test that has the file's name.
  const isFile = data.name !== undefined && resolve(data.name) === resolve(file);
  if (type === "test:dequeue" && isFile) return { type: "started", file };
  if (type === "test:complete" && isFile)
    return { type: "ended", file, durationMs: data.details.duration_ms, hasPassed: data.details.passed };
  if (type !== "test:pass" && type !== "test:fail") return undefined;
  const test = { file, name: data.name };
  // Node does not look into a skipped suite, so it counts as one test.
  const reason = data.skip || data.todo;
  if (reason) return { type: "skipped", ...test, message: reason === true ? "no reason is given" : reason };
  if (type === "test:pass") return data.details.type === "suite" ? undefined : { type: "passed", ...test };
  // A suite that failed only through its tests adds nothing to them.
  if (data.details.error.failureType === "subtestsFailed") return undefined;
  const name = [...names.slice(0, data.nesting), data.name].join(" > ");
  return { type: "failed", file, name, message: describe(data.details.error) };
}

function describe({ cause, message }: Error): string {
  const lines = [String(cause?.message ?? message).trimEnd()];
  if (cause?.hint) lines.push(cause.hint);
  if (cause?.cause) lines.push(`Caused by: ${cause.cause.message ?? inspect(cause.cause)}`);
  const frames = String(cause?.stack).match(/(?<=^ +)at .*file:.*/gm) ?? [];
  return [lines.join("\n").slice(0, MAX_MESSAGE_LENGTH), ...frames.slice(0, MAX_STACK_FRAMES)].join("\n");
}
