// Names the series by which agents tell each other how far the thread groups have come. Both have the tag `scenario`.

import { INTERNAL_PREFIX } from "../../../metrics/series/series.ts";

/** A counter of the JMeter threads that have finished and will not run again. */
export const STOPPED_THREADS = `${INTERNAL_PREFIX}stopped_threads`;
/** A gauge of when each agent started the thread group, in run time. Its minimum is the group's start in the swarm. */
export const GROUP_START = `${INTERNAL_PREFIX}group_start`;
