// Stands in for jslib's k6-summary.

import { humanizeValue, jUnit, textSummary } from "./shared/summary.js";

export { humanizeValue, jUnit, textSummary };
export default { humanizeValue, jUnit, textSummary };
