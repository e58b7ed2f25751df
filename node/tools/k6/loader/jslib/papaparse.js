// Stands in for jslib's papaparse.

import { Papa } from "./shared/papaparse.js";

export const { parse, unparse } = Papa;
export default Papa;
