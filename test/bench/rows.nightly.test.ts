// Runs the benchmarks' further rows at the smallest size.

import { describe } from "node:test";
import { chaosMissing } from "../chaos/testbed.ts";
import { JMETER } from "../support/jmeter.ts";
import { prometheusMissing } from "../support/prometheus.ts";
import { LOCUST_2 } from "../support/python.ts";
import { redisMissing } from "../support/redis.ts";
import { kafkaMissing } from "../support/servers/kafka.ts";
import { natsMissing } from "../support/servers/nats.ts";
import { rabbitMqMissing } from "../support/servers/rabbitmq.ts";
import { itRunsEach, SMALL_RUNS } from "./small-runs.ts";

const serverMissing = prometheusMissing ?? redisMissing ?? kafkaMissing ?? natsMissing ?? rabbitMqMissing;
const skip = !process.env["CI"] && (chaosMissing() ?? serverMissing ?? (JMETER.skip || LOCUST_2.skip));

describe("the benchmarks' further rows", { skip }, () => itRunsEach(SMALL_RUNS.rows));
