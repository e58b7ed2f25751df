// Runs the comparison with Locust at the smallest size.

import { describe } from "node:test";
import { nginxMissing } from "../support/nginx.ts";
import { LOCUST_2 } from "../support/python.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const skip = !process.env["CI"] && (nginxMissing ?? LOCUST_2.skip);

describe("the comparison with Locust", { skip }, () => itRunsEach(SMALL_RUNS.locust));
