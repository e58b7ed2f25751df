// Defines how loadswarm's own commands, such as `debug` and `breakpoint`, handle a locustfile.

import type { CommandHooks } from "../../../cli/hooks.ts";
import { formatDuration } from "../../../plan/syntax/units.ts";
import { noMasterWarning } from "../loader/plan.ts";

export const hooks: CommandHooks = {
  debug: async (...all) => (await import("./debug.ts")).debugLocust(...all),

  follow: async (...all) => (await import("./master.ts")).followAsMaster(...all),

  unfollowedWarning: noMasterWarning,

  withUsers(document, users, durationMs) {
    const {
      shape: _replaced,
      skipsExitCode: _judgedBySteps,
      ...locust
    } = document["locust"] as Record<string, unknown>;
    // Choose a spawn rate that starts all users within the first fifth of `durationMs`.
    const spawnRate = Math.ceil((5000 * users) / durationMs);
    return { ...document, locust: { ...locust, users, spawnRate, duration: formatDuration(durationMs) } };
  },
};
