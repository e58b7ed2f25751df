// Runs one cell of the table of failing targets, in which the memory runs out.
// Kind: real-time, because its load takes all cores, which would fail the tests beside it.

import { describeTable } from "./table.ts";

describeTable(20_000, /^plan, HTTP.2, never reads/);
