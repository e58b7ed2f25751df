// Says how a k6 script or archive is recognised and read.

import { isScriptFile } from "../../../common/script-file.ts";
import { SCRIPT_OUTPUTS } from "../../../loader/options/source-options.ts";
import type { Source } from "../../../loader/source.ts";
import { SCRIPT_OPTIONS } from "../flags.ts";
import { isK6Archive } from "./archive-paths.ts";

export const sources: readonly Source[] = [
  {
    kind: "k6",
    noun: () => "a k6 script, whose name ends in .js or .ts",
    options: [...SCRIPT_OPTIONS, ...SCRIPT_OUTPUTS],
    recognises: (input) => isScriptFile(input.name) || isK6Archive(input.head()),
    isArchive: isK6Archive,
    // These are the rules of Go's ProxyFromEnvironment.
    proxiesIn(env) {
      const set = (name: string): string | undefined => [name, name.toLowerCase()].find((each) => env[each]);
      const [http, https] = [set("HTTP_PROXY"), set("HTTPS_PROXY")];
      return {
        http,
        https,
        ws: http,
        wss: https,
        except: env["NO_PROXY"] || env["no_proxy"] || undefined,
        loopback: false,
      };
    },
    module: () => import("./read.ts"),
  },
];
