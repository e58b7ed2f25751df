// Defines how the loader recognises and reads a locustfile, or a plan that runs one.

import type { Source } from "../../../loader/source.ts";
import { INCLUDE, MASTER_KIND } from "../flags.ts";
import { isForLocust } from "./detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "locust",
    noun: () => "a locustfile",
    options: [INCLUDE, MASTER_KIND],
    recognises: isForLocust,
    // The locustfile's HTTP clients read the proxy variables themselves, on the machine where they run.
    proxiesIn: () => ({}),
    module: () => import("./read.ts"),
  },
];
