// Lists the flags of loadswarm's own commands that belong to one tool. They are not in the rows, because the types of
// the commands' values are derived from them.

export { ARTILLERY_OPTIONS } from "./artillery/flags.ts";
export { NO_CONNECTION_REUSE, SCRIPT_OPTIONS } from "./k6/flags.ts";
export { OPTIONS as K6_OPTIONS } from "./k6/plan/option-table.ts";
export { INCLUDE, MASTER_KIND } from "./locust/flags.ts";
