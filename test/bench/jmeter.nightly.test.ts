// Runs the comparison with JMeter at the smallest size.

import { describe } from "node:test";
import { JMETER } from "../support/jmeter.ts";
import { nginxMissing } from "../support/nginx.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const skip = !process.env["CI"] && (nginxMissing ?? JMETER.skip);

describe("the comparison with JMeter", { skip }, () => itRunsEach(SMALL_RUNS.jmeter));
