// Says how an Artillery file is recognised and read.

import { isArtilleryModule } from "../../../common/script-file.ts";
import type { Source } from "../../../loader/source.ts";
import { INCLUDES } from "../../flags.ts";
import { ARTILLERY_OPTIONS } from "../flags.ts";
import { isArtilleryText } from "./detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "artillery",
    noun: () => "an Artillery file",
    options: [...ARTILLERY_OPTIONS, ...INCLUDES],
    recognises: (input) => isArtilleryModule(input.name, input.head()) || isArtilleryText(input.text()),
    // Artillery ignores lower-case proxy variables and NO_PROXY. Its WebSocket engine ignores all of them.
    proxiesIn(env) {
      const http = env["HTTP_PROXY"] ? "HTTP_PROXY" : undefined;
      return { http, https: env["HTTPS_PROXY"] ? "HTTPS_PROXY" : http, tunnel: true };
    },
    module: () => import("./read.ts"),
  },
];
