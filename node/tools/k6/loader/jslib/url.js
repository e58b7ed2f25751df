// Stands in for jslib's url.

import { classes } from "./shared/url.js";

export const { URL, URLSearchParams } = classes;
export default classes;
