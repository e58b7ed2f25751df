// The format of the plan that a command makes from a k6 script.

import { SCRIPT_PLAN } from "../../../plan/document/schema.ts";
import type { Format } from "../../../plan/format.ts";

export const format: Format = { schema: SCRIPT_PLAN, target: "none", isGenerated: true, tagsTrafficByIteration: true };
