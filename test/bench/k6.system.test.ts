// Runs the benchmarks that compare with k6 or wrk at the smallest size.
// Needs: k6, wrk, chromium

import { describe } from "node:test";
import { findTool } from "../../bench/peers/tools.ts";
import { nginxMissing } from "../support/nginx.ts";
import { hasReleasedCommit } from "../support/released-version.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const missing =
  nginxMissing ??
  (["k6", "wrk", "chromium"].every((binary) => findTool({ binary })) ? null : "k6, wrk or Chromium is not installed") ??
  (hasReleasedCommit() ? null : "the last release is not in this clone");
const skip = !process.env["CI"] && (missing ?? false);

describe("the benchmarks that compare with k6 or wrk", { skip }, () => itRunsEach(SMALL_RUNS.k6));
