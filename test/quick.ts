// Implements `npm run test:quick`, which runs the project's checks and every unit test that is not listed as slow.

import { spawnSync } from "node:child_process";
import { globSync } from "node:fs";
import { availableParallelism } from "node:os";
import { PRIVATE_FOLDERS } from "./support/cli.ts";

/** These tests start swarms, wait on real timers or try many seeds. Only `npm test` runs them. */
const SLOW = [
  "test/{chaos,examples,hostile,integration,kubernetes,package,script}/**",
  "test/cli/{script/**,source/one-liners.test.ts}",
  "test/**/*{fuzz,hostile}*.test.ts",
  "test/agent/read-plan.test.ts",
  "test/api/{hits,operators,start}.test.ts",
  "test/cli/commands/**",
  "test/core/agreement/consensus/{ballots-safety,proposer}.test.ts",
  "test/core/fixed-iterations-across-views.test.ts",
  "test/core/results/{queries*,transfers}.test.ts",
  "test/load/*.test.ts",
  "test/load/executors/{connections,fixed-iterations,vus-engine}.test.ts",
  "test/load/protocols/http/**/{body,idle-*,tls}.test.ts",
  "test/load/recording/series.test.ts",
  "test/mesh/{faults,mesh,wrong-key}.test.ts",
  "test/metrics/otlp/otlp.test.ts",
  "test/plan/syntax/canonical.test.ts",
  "test/sim/*.test.ts",
  "test/sim/{histories,scenarios,swarm,world}/**",
  "test/summary/comparison.test.ts",
];

const slow = new Set(globSync(SLOW));
const files = globSync("test/**/*.test.ts").filter((file) => !slow.has(file));
const args = ["--test", `--test-concurrency=${availableParallelism()}`, ...files];
// The compile cache saves each test process from stripping the types of the same modules again.
const env = { ...process.env, ...PRIVATE_FOLDERS, NODE_COMPILE_CACHE: "node_modules/.cache/node" };
process.exitCode = spawnSync(process.execPath, args, { stdio: "inherit", env }).status ?? 1;
