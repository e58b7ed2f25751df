// `loadswarm k6 inspect` prints a script's options as k6 does.

import { printWarning } from "../../../cli/warnings.ts";
import type { Io } from "../../../common/io.ts";
import { namingScript } from "../loader/load-script.ts";
import { allOptions, type Warn } from "../loader/options/combine.ts";
import { requirementsOf } from "../loader/options/requirements.ts";
import { refuseConflicts } from "../loader/options/scenarios.ts";
import { asK6Writes, derivedOptions } from "../plan/options.ts";
import { withScript } from "./open-script.ts";
import type { Settings } from "./settings.ts";

/** As in k6, K6_ variables and the configuration file apply only with --execution-requirements. */
export function inspect(source: string, settings: Settings, io: Io): Promise<string> {
  const warn: Warn = (message) => printWarning({ file: source, message }, io);
  return withScript(source, settings, io, ({ sources }) => {
    const shown = namingScript(source, () => {
      if (settings.flag("execution-requirements").at(-1) !== "true")
        return asK6Writes(allOptions({ exported: sources.exported, variables: {}, flags: {} }, warn));
      const options = allOptions(sources, warn);
      refuseConflicts(options);
      const derived = derivedOptions(options);
      return { ...asK6Writes(derived), ...requirementsOf(derived) };
    });
    return `${JSON.stringify(shown, null, 2)}\n`;
  });
}
