// Says how `debug` and `breakpoint` run a locustfile.

import type { CommandHooks } from "../../../cli/hooks.ts";
import { formatDuration } from "../../../plan/syntax/units.ts";

export const hooks: CommandHooks = {
  debug: async (...all) => (await import("./debug.ts")).debugLocust(...all),

  withUsers(document, users, durationMs) {
    const { shape: _replaced, ...locust } = document["locust"] as Record<string, unknown>;
    // The users start within the first fifth of the step.
    const spawnRate = Math.ceil((5000 * users) / durationMs);
    return { ...document, locust: { ...locust, users, spawnRate, duration: formatDuration(durationMs) } };
  },
};
