// A reporter for `node --test` that writes one line of JSON for each test that failed. test/all.ts reads it.

import { relative } from "node:path";
import type { TestEvent } from "node:test/reporters";

const MAX_MESSAGE_LENGTH = 1000;

export interface Failure {
  readonly file: string;
  readonly name: string;
  readonly message: string;
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const { type, data } of events) {
    if (type !== "test:fail" || data.todo) continue;
    const { cause, failureType, message } = data.details.error;
    // A suite that failed only through its tests adds nothing to them.
    if (failureType === "subtestsFailed") continue;
    const text = String(cause?.message ?? message).slice(0, MAX_MESSAGE_LENGTH);
    yield `${JSON.stringify({ file: relative(".", data.entryFile ?? data.file), name: data.name, message: text })}\n`;
  }
}
