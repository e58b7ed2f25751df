// The launcher runs this before it loads the program, if the command names a script. The sandboxes then start on another
// core while the program loads.

import { startSpareSandbox } from "./fork.ts";

try {
  // One sandbox reads the script's options, and the other sends its load unless a swarm does.
  startSpareSandbox(false);
  if (process.argv[2] !== "publish" && !process.argv.some((arg) => arg.startsWith("--to"))) startSpareSandbox(true);
} catch {
  // The command meets the same error when it needs a sandbox, and explains it.
}
