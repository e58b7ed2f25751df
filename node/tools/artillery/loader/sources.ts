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
    // Artillery reads no variable in lower case and no NO_PROXY, and its WebSocket engine reads none at all.
    proxiesIn(env) {
      const http = env["HTTP_PROXY"] ? "HTTP_PROXY" : undefined;
      return { http, https: env["HTTPS_PROXY"] ? "HTTPS_PROXY" : http, tunnel: true };
    },
    module: () => import("./read.ts"),
  },
];
