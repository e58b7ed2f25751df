// The format of loadswarm's own plans. The schema is in node/plan, because k6 and other tools share most of it.

import { PLAN } from "../../../plan/document/schema.ts";
import type { Format } from "../../../plan/format.ts";

export const format: Format = { schema: PLAN, target: "required", hasSteps: true };
