// Helpers for the tests of the loader.

import { dirname } from "node:path";
import { Input } from "../../node/loader/files/input.ts";
import { loadPlanText } from "../../node/loader/files/plan-file.ts";
import "../../node/tools/table.ts";

export const loadPlan = (file) => loadPlanText(new Input(file).text(), { name: file, folder: dirname(file) });
