// Runs the benchmark of a swarm at the smallest size.

import { describe } from "node:test";
import { chaosMissing } from "../chaos/testbed.ts";
import { faketimeMissing } from "../support/dilation.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const skip = !process.env["CI"] && (chaosMissing() ?? faketimeMissing() ?? false);

describe("the benchmark of a swarm", { skip }, () => itRunsEach(SMALL_RUNS.swarm));
