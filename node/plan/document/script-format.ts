// Describes the plan document that is generated from a k6 script.

import type { Format } from "../format.ts";
import { SCRIPT_PLAN } from "./schema.ts";

export const format: Format = { schema: SCRIPT_PLAN, target: "none", isGenerated: true };
