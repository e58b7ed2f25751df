// Says how a k6 script or archive is recognised and read.

import { isArtilleryModule, isScriptFile } from "../../../common/script-file.ts";
import { SCRIPT_OUTPUTS } from "../../../loader/options/source-options.ts";
import type { Source } from "../../../loader/source.ts";
import { INCLUDES } from "../../flags.ts";
import { SCRIPT_OPTIONS } from "../flags.ts";
import { proxiesIn } from "../plan/proxy-rules.ts";
import { isK6Archive } from "./archive-paths.ts";

export const sources: readonly Source[] = [
  {
    kind: "k6",
    noun: () => "a k6 script, whose name ends in .js or .ts",
    options: [...SCRIPT_OPTIONS, ...SCRIPT_OUTPUTS, ...INCLUDES],
    recognises: (input) =>
      (isScriptFile(input.name) && !isArtilleryModule(input.name, input.head())) || isK6Archive(input.head()),
    isArchive: isK6Archive,
    proxiesIn,
    module: () => import("./read.ts"),
  },
];
