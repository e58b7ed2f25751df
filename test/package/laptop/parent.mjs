// Runs under Wine and starts Node with pipes of Windows, because Node cannot use those of Linux as its standard streams.

import { spawn } from "node:child_process";
import { writeSync } from "node:fs";

// A socket that closes reads this property, which would open the stream.
Object.defineProperty(process, "stderr", { value: null });

const child = spawn(process.execPath, process.argv.slice(2), { stdio: ["ignore", "pipe", "pipe"] });
child.stdout.on("data", (bytes) => writeSync(1, bytes));
child.stderr.on("data", (bytes) => writeSync(2, bytes));
child.on("close", (code) => process.exit(code ?? 1));
