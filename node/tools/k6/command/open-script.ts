// Runs a script's init code for `k6 inspect` and `k6 archive`, which do not run the test itself.

import { printLogLine } from "../../../cli/output/log-line.ts";
import type { Io } from "../../../common/io.ts";
import { Input } from "../../../loader/files/input.ts";
import { type InitialisedScript, initScript, type LoadOptions } from "../loader/load-script.ts";
import { type ScriptInput, scriptIn } from "../loader/script-input.ts";
import { K6Log } from "./log.ts";
import type { Settings } from "./settings.ts";

/** The files of an archive exist only while `use` runs. @throws LoadswarmError */
export async function withScript<T>(
  source: string,
  settings: Settings,
  io: Io,
  use: (script: InitialisedScript, input: ScriptInput) => T | Promise<T>,
  loadOptions: LoadOptions = {},
): Promise<T> {
  const flags = settings.forLoader(false);
  using log = new K6Log(settings, [source, settings.config.file], io);
  using input = await scriptIn(new Input(source), flags.k6.type);
  const logging = { ...io, onScriptLog: log.onLog };
  const context = { env: io.env, log: (line: Parameters<typeof printLogLine>[0]) => printLogLine(line, logging) };
  return await use(await initScript(input.file, flags, context, { ...input.loadOptions, ...loadOptions }), input);
}
