// Runs the benchmarks that need only servers at the smallest size.
// Needs: cc, wrk

import { describe } from "node:test";
import { findTool } from "../../bench/peers/tools.ts";
import { nginxMissing } from "../support/nginx.ts";
import { prometheusMissing } from "../support/prometheus.ts";
import { redisMissing } from "../support/redis.ts";
import { hasReleasedCommit } from "../support/released-version.ts";
import { DATABASES } from "../support/servers/databases.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const missing =
  nginxMissing ??
  prometheusMissing ??
  redisMissing ??
  (["cc", "wrk"].every((binary) => findTool({ binary })) ? null : "cc or wrk is not installed") ??
  (hasReleasedCommit() ? null : "the last release is not in this clone");
const skip = !process.env["CI"] && (missing ?? DATABASES.skip);

describe("the benchmarks that need only servers", { skip }, () => itRunsEach(SMALL_RUNS.servers));
