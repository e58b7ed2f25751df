// Runs the rows of plans in the table of failing targets, on agents that have few descriptors.
// Kind: real-time, because its load takes all cores, which would fail the tests beside it.

import { describeTable } from "./table.ts";

describeTable(1024, /^plan,/);
