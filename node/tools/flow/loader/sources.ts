// Says how a URL and a plan are recognised and read.

import { REQUEST, URL_LOAD } from "../../../loader/options/source-options.ts";
import type { Source } from "../../../loader/source.ts";
import { ITERATIONS, NO_CONNECTION_REUSE } from "../../flags.ts";
import { isUrlList } from "./url/detect.ts";

export const sources: readonly Source[] = [
  {
    kind: "url",
    noun: ({ shownName }) => `a URL, and ${shownName} is not one`,
    options: [...URL_LOAD, ...REQUEST, NO_CONNECTION_REUSE],
    recognises: (input) => input.url !== null || isUrlList(input),
    module: () => import("./url/read.ts"),
  },
  { kind: "plan", noun: () => "a plan", options: [ITERATIONS], module: () => import("./read.ts") },
];
