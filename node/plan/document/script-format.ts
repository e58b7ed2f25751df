// The format of the plan that a command makes from a script.

import type { Format } from "../format.ts";
import { SCRIPT_PLAN } from "./schema.ts";

export const format: Format = { schema: SCRIPT_PLAN, target: "none", isGenerated: true };
