// Says how a URL and a plan are recognised and read.

import { NO_CONNECTION_REUSE } from "../../../loader/options/script-options.ts";
import { REQUEST, URL_LOAD } from "../../../loader/options/source-options.ts";
import type { Source } from "../../../loader/source.ts";
import { isUrlList } from "../../../loader/sources/url/detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "url",
    noun: ({ shownName }) => `a URL, and ${shownName} is not one`,
    options: [...URL_LOAD, ...REQUEST, NO_CONNECTION_REUSE],
    recognises: (input) => input.url !== null || isUrlList(input),
    module: () => import("../../../loader/sources/url/read.ts"),
  },
  { kind: "plan", noun: () => "a plan", options: [], module: () => import("../../../loader/sources/plan/read.ts") },
];
