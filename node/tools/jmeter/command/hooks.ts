// Defines the hooks that make `debug` and `breakpoint` refuse a JMeter plan.

import type { CommandHooks } from "../../../cli/hooks.ts";
import { LoadswarmError } from "../../../common/errors.ts";

export const hooks: CommandHooks = {
  debug() {
    throw new LoadswarmError("USAGE", "debug cannot run a JMeter plan", "Use Validate on a thread group in JMeter.");
  },

  withUsers() {
    const hint = "Let the plan read its threads from a property, and run it with rising values of -e NAME=VALUE.";
    throw new LoadswarmError("USAGE", "breakpoint cannot change the load of a JMeter plan", hint);
  },
};
