// Says how an Artillery file is recognised and read.

import type { Source } from "../../../loader/source.ts";
import { ARTILLERY_OPTIONS } from "../flags.ts";
import { isArtilleryText } from "./detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "artillery",
    noun: () => "an Artillery file",
    options: ARTILLERY_OPTIONS,
    recognises: (input) => isArtilleryText(input.text()),
    module: () => import("./read.ts"),
  },
];
