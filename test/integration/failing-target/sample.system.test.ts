// Runs one cell of the table of failing targets for each tool.
// Kind: real-time, because its load takes all cores, which would fail the tests beside it.

import { describeTable } from "./table.ts";

describeTable(1024, /^(k6, WebSocket, hangs in the handshake|Artillery, HTTP.1.1, never answers)/);
describeTable(20_000, /^plan, HTTP.2, never reads/);
