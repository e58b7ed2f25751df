// Runs the benchmarks that compare with k6 at the smallest size.
// Needs: chromium

import { describe } from "node:test";
import { nginxMissing } from "../support/nginx.ts";
import { k6Missing } from "../support/real-k6.ts";
import { hasReleasedCommit } from "../support/released-version.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const missing = nginxMissing ?? (hasReleasedCommit() ? null : "the last release is not in this clone");
const skip = k6Missing || (!process.env["CI"] && (missing ?? false));

describe("the benchmarks that compare with k6", { skip }, () => itRunsEach(SMALL_RUNS.k6));
