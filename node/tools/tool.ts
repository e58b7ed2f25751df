// Defines a row of the table of tools, which says all that the rest of the program may know about one kind of test.

import type { CommandHooks, OwnCommand } from "../cli/hooks.ts";
import type { SummaryFields } from "../core/summary/summary.ts";
import type { EngineFactory } from "../engine/threads/process-engine.ts";
import type { Runtime } from "../engine/threads/runners.ts";
import type { Source } from "../loader/source.ts";
import type { Format } from "../plan/format.ts";
import type { Plan } from "../plan/types.ts";

/**
 * Every process and thread loads all rows, so a row holds only plain facts. Its other parts are functions that load
 * their code when they are first called.
 */
export interface Tool {
  /** The value of `Plan.kind`. */
  readonly kind: string;
  /** What messages call one such test. An "s" must make its plural. */
  readonly noun: string;
  /** The test holds code of the user, so only agents that allow scripts run it. */
  readonly hasCode?: true;
  /** That code is JavaScript. It runs in the sandbox, has `Plan.script`, and its iterations count as k6 counts them. */
  readonly isScript?: true;
  /** Only agents that have `--python` run the test. */
  readonly needsPython?: true;
  /** Returns true if a plan document is of this kind. The last row of the table that says so takes it. */
  hasDocument(document: Readonly<Record<string, unknown>>): boolean;
  /** Returns true if the name of a file is enough to tell that it is of this kind. */
  hasFile?(name: string): boolean;
  /** Returns true if the number of VUs is decided while the run lasts, so that only the agents know what was planned. */
  hasLiveVus?(plan: Plan): boolean;
  /** Returns true if the processes of the test exchange messages with the command that follows the run. */
  hasMessages?(plan: Plan): boolean;

  /** Says how the plan document is validated and read. */
  format(): Format;
  /** Turns the user's files into such a document. */
  sources(): readonly Source[];
  /** Runs the iterations in load threads. A tool has this or `engine`. */
  runtime?(): Runtime;
  /** Runs the test in processes of its own. */
  engine?(): EngineFactory;
  /** Adds the tool's own fields to the summary. */
  summary?(): SummaryFields;
  /** Changes what loadswarm's own commands do with such a test. */
  hooks?(): CommandHooks;
  /** Takes the tool's own command line as `loadswarm KIND`. `summary` is its line in the help. */
  readonly command?: { readonly summary: string; load(): Promise<OwnCommand> };
}
