// Says how an Artillery file is recognised and read.

import { ARTILLERY_OPTIONS } from "../../../loader/options/artillery-options.ts";
import type { Source } from "../../../loader/source.ts";
import { isArtilleryText } from "../../../loader/sources/artillery/detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "artillery",
    noun: () => "an Artillery file",
    options: ARTILLERY_OPTIONS,
    recognises: (input) => isArtilleryText(input.text()),
    module: () => import("../../../loader/sources/artillery/read.ts"),
  },
];
