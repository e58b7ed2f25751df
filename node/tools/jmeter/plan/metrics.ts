// Names the metrics by which agents share the progress of thread groups.

import { INTERNAL_PREFIX } from "../../../metrics/series/series.ts";

/** A counter of the JMeter threads that have finished and will not run again. */
export const STOPPED_THREADS = `${INTERNAL_PREFIX}stopped_threads`;
/** A counter of the agents on which the plan has stopped the test. */
export const TEST_STOPS = `${INTERNAL_PREFIX}test_stops`;
/** A gauge of when each agent started the thread group, relative to the run's start. The earliest value applies. */
export const GROUP_START = `${INTERNAL_PREFIX}group_start`;
