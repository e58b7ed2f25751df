// Runs the demo target as a standalone program: node examples/target/main.ts --listen 127.0.0.1:8080

import { parseOptions } from "./options.ts";
import { startTarget } from "./target.ts";

try {
  const target = await startTarget(parseOptions(process.argv.slice(2), process.env));
  process.stdout.write(`target listening on ${target.url}\n`);
  if (target.sinkPort !== null) process.stdout.write(`tcp and udp sink on port ${target.sinkPort}\n`);
  if (target.grpcPort !== null) process.stdout.write(`grpc on port ${target.grpcPort}\n`);
  if (target.warning !== null) process.stderr.write(`warning: ${target.warning}\n`);
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void target.close());
} catch (error) {
  process.stderr.write(`target: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 104;
}
