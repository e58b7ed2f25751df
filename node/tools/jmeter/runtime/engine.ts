// Creates the engine that runs JMeter plans. Each run gets its own JVM.

import { join } from "node:path";
import type { Summary } from "../../../core/summary-type.ts";
import { networksOf } from "../../../engine/base/guard.ts";
import { agentVariables, type RunInputs } from "../../../engine/base/resources.ts";
import { ChildEngine } from "../../../engine/child/child-engine.ts";
import type { ChildTest } from "../../../engine/child/contract.ts";
import { copyOf, rootOfOriginals } from "../../../engine/child/process.ts";
import type { EngineFactory, ToolEngineOptions } from "../../../engine/threads/process-engine.ts";
import type { Plan } from "../../../plan/types.ts";
import { settingsOf } from "../plan/types.ts";
import { BatchRecorder } from "./batches.ts";
import { GroupStarts } from "./group-starts.ts";
import { javaCommand, searchPathOf } from "./java.ts";

/** The JVM inherits only these environment variables from an agent, because others may hold the agent's keys. */
const PASSED_ON = ["PATH", "JAVA_HOME", "HEAP", "JVM_ARGS", "TMPDIR", "TZ"];

export const createEngine: EngineFactory = (options) =>
  new ChildEngine(options, (run, plan, inputs) => testOf(run, plan, inputs, options));

function testOf(run: string, plan: Plan, inputs: RunInputs, options: ToolEngineOptions): ChildTest {
  const jmeter = options.programs?.["jmeter"];
  if (jmeter === undefined) throw new Error("it has no JMeter");
  const { file, args, layout, results, acceptsLocal, ...settings } = settingsOf(plan);
  const own = jmeter.isLocal ? rootOfOriginals(plan, settings.cwd, [file]) : null;
  const temporary = copyOf(own === null ? inputs.files : {}, settings.cwd, "loadswarm-jmeter-");
  const root = own ?? temporary.root;
  const cwd = join(root, settings.cwd);
  const jars = settings.jars.map((jar) => join(root, jar));
  const fresh = {
    HOME: root,
    LANG: "C.UTF-8",
    ...Object.fromEntries(PASSED_ON.map((name) => [name, process.env[name]])),
  };
  const env = { ...(jmeter.isLocal ? process.env : fresh), ...settings.env, ...agentVariables(inputs) };
  const starts = new GroupStarts(plan, async () => (await options.gather?.(run)) as Summary | undefined);
  const shown = (text: string): string => (own === null ? text.replaceAll(`${root}/`, "") : text);
  return {
    subject: "the JMeter plan",
    processes: 1,
    command: javaCommand({ home: jmeter.path, cwd, env, jars }),
    metered: starts.metered,
    hasTeardown: layout.teardown,
    setup: () => ({
      file: join(root, file),
      args: [...searchPathOf(cwd, jars), ...args],
      root: own === null ? root : null,
      rangesFile: join(temporary.root, ".loadswarm-ranges"),
      guard: networksOf(options.guard),
      seed: Math.round(inputs.publishedAtMs ?? 0),
      layout,
      results,
      acceptsLocal,
      sharesValues: settings.sharesValues,
    }),
    usersAt: (elapsedMs) => starts.at(elapsedMs),
    recorderOf: (arena, phase) => new BatchRecorder(arena, plan, phase ?? starts, shown),
    onMessage() {},
    shown,
    remove: temporary.remove,
  };
}
