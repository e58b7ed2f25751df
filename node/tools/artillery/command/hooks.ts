// Lets `loadswarm convert` turn an Artillery file into a plan.

import type { CommandHooks } from "../../../cli/hooks.ts";
import { printWarning } from "../../../cli/warnings.ts";
import { LoadswarmError, usageError } from "../../../common/errors.ts";
import { variablesOf } from "../../../loader/options/checks.ts";
import { LIMITS } from "../../../plan/defaults.ts";
import { readYaml } from "../../../plan/syntax/source.ts";
import { isArtilleryText } from "../loader/detect.ts";

export const hooks: CommandHooks = {
  async convert(file, text, { values, io }, hint) {
    checkArtillery(file, text, hint);
    const { convertArtillery } = await import("../loader/load.ts");
    return convertArtillery(file, text, values, variablesOf(values, io.env), (note) => printWarning(note, io));
  },
};

function checkArtillery(file: string, text: string, hint: string): void {
  if (Buffer.byteLength(text) > LIMITS.textBytes)
    throw new LoadswarmError("PLAN_TOO_LARGE", `${file} is larger than ${LIMITS.textBytes} bytes`, hint);
  if (isArtilleryText(text)) return;
  const [problem] = readYaml(text).problems;
  const { line, column } = problem?.position ?? {};
  const reason = problem === undefined ? "" : `: the value at ${line}:${column} ${problem.message}`;
  const advice = `${hint} An Artillery file has config and scenarios. JavaScript cannot be converted.`;
  throw usageError(`${file} is not an Artillery script${reason}`, advice);
}
