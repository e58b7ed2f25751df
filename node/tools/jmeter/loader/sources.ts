// Says how a JMeter plan is recognised and read.

import type { Source } from "../../../loader/source.ts";
import { INCLUDES } from "../../flags.ts";
import { PER_PROCESS_LOCKS } from "../flags.ts";

export const sources: readonly Source[] = [
  {
    kind: "jmeter",
    noun: () => "a JMeter plan",
    options: [...INCLUDES, PER_PROCESS_LOCKS],
    recognises: (input) =>
      input.url === null &&
      (/\.jmx$/i.test(input.name) || /^\s*<[^]{0,4096}?jmeterTestPlan\b/.test(input.head().toString())),
    // JMeter takes its proxy from its flags, and ignores environment variables such as HTTP_PROXY.
    proxiesIn: () => ({}),
    module: () => import("./read.ts"),
  },
];
