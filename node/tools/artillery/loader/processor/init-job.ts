// Evaluates a processor inside a sandbox, to learn its functions and what it reads while it loads.

import { orElse } from "../../../../common/or-else.ts";
import { Credentials } from "../../../../engine/recording/credentials.ts";
import type { LogLine } from "../../../../engine/resources.ts";
import type { JobHost } from "../../../../engine/sandbox/job.ts";
import { limitedLog } from "../../../../engine/threads/log.ts";
import { inTermsOfK6, usesOf, type Variables } from "../../../../loader/options/environment.ts";
import { WatchedEnv } from "../../../../loader/options/watched-env.ts";
import type { CompiledProcessor, Loose } from "../../runtime/bundle.ts";
import { fakeFunctions } from "../../runtime/plugins.ts";
import { Processor } from "../../runtime/processor.ts";

export interface InitInput {
  readonly processor: CompiledProcessor;
  /** The text of the user's own modules. */
  readonly code: string;
  /** The text of the test's file, whose words the code can use as names of variables. */
  readonly file?: string;
  readonly system: Variables;
  /** True if agents load the test. */
  readonly isShared?: boolean;
  readonly usesFakeData: boolean;
  /** True if the module is the test itself, and not its processor. */
  readonly isTest?: boolean;
}

export interface InitOutput {
  readonly functions: readonly string[];
  /** The names of the functions that the fake-data plugin makes available in templates. */
  readonly fakes: readonly string[];
  /** The names of the environment variables that the processor read while loading. */
  readonly read: readonly string[];
  /** With `isTest`, the test that the module exports, as JSON. */
  readonly test?: string;
}

/** Append this to a folder's path to make `host.open` return the folder's files as a JSON list. */
export const LISTING = "\0";

export async function job(
  { processor: compiled, code, file = "", system, isShared = false, usesFakeData, isTest }: InitInput,
  host: JobHost<LogLine>,
): Promise<InitOutput> {
  const { isComputed } = usesOf(inTermsOfK6(code));
  const watched = new WatchedEnv({ listed: {}, system, code: `${code} ${file}`, isComputed, isShared });
  using log = limitedLog(new Credentials().add("variables", system).mask, host.emit);
  const files = {
    read(path: string): Uint8Array | null {
      return orElse(() => watched.opened(host.open(path)), null);
    },
    list: (folder: string): string[] => JSON.parse(Buffer.from(host.open(folder + LISTING)).toString()),
  };
  const processor = new Processor(compiled, { env: watched.env, files, log });
  await processor.ready.catch((error: unknown) => Promise.reject(new Error(processor.describe(error))));
  const functions = Object.keys(processor.exports).filter((name) => typeof processor.exports[name] === "function");
  const test = isTest ? { test: testOf(processor.exports) } : {};
  return { functions, fakes: usesFakeData ? Object.keys(fakeFunctions({})) : [], read: [...watched.read], ...test };
}

function testOf({ config, before, scenarios, after }: Loose): string {
  if (config === undefined && scenarios === undefined) throw new Error("it exports neither config nor scenarios");
  return JSON.stringify({ config, before, scenarios, after }, function (this: Loose, key, value: unknown) {
    // Playwright's scenarios have a function, and the error about their engine says more.
    if (typeof value !== "function" || this["engine"] === "playwright") return value;
    const where = Array.isArray(this) ? "an item of a list" : key;
    throw new Error(`${where} is a function; as under Artillery, export it from config.processor and give its name`);
  });
}
