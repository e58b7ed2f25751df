// Says how a locustfile, and a plan that runs one, are recognised and read.

import { INCLUDE } from "../../../loader/options/locust-options.ts";
import type { Source } from "../../../loader/source.ts";
import { isForLocust } from "../../../loader/sources/locust/detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "locust",
    noun: () => "a locustfile",
    options: [INCLUDE],
    recognises: isForLocust,
    module: () => import("../../../loader/sources/locust/read.ts"),
  },
];
