// Runs the benchmark of the console at the smallest size.

import { describe } from "node:test";
import { WITHOUT_CHROMIUM as skip } from "../support/browser.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

describe("the benchmark of the console", { skip }, () => itRunsEach(SMALL_RUNS.console));
