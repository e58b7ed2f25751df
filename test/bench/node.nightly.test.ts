// Runs the benchmarks that need only Node at the smallest size.

import { describe } from "node:test";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

describe("the benchmarks that need only Node", () => itRunsEach(SMALL_RUNS.node));
