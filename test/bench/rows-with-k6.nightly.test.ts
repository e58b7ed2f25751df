// Runs the further rows of the benchmarks that compare with k6 at the smallest size.
// Needs: artillery

import { describe } from "node:test";
import { JMETER } from "../support/jmeter.ts";
import { nginxMissing } from "../support/nginx.ts";
import { LOCUST_2 } from "../support/python.ts";
import { k6Missing } from "../support/real-k6.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const skip = k6Missing || (!process.env["CI"] && (nginxMissing ?? (JMETER.skip || LOCUST_2.skip)));

describe("the benchmarks' further rows with k6", { skip }, () => itRunsEach(SMALL_RUNS.rowsWithK6));
