// The entry point of `debug` in a sandbox.

import "../../tools/table.ts";

export { job } from "./job.ts";
