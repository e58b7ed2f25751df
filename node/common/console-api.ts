// Defines the data exchanged by the web console, the agent's API, and the child process that loads an uploaded test.

import type { Diagnostic } from "./diagnostic.ts";

/** The maximum size of an upload. The process that loads an upload holds two copies of it in memory. */
export const MAX_UPLOAD_BYTES = 64 * 2 ** 20;

/** The response of GET /api/v1/status. It stays small in a swarm of any size, because every console polls it. */
export interface Status {
  readonly name: string;
  readonly version: string;
  readonly members: number;
  readonly unreachable: number;
  readonly quorum: boolean;
  /** The number of active runs in the other swarm, if the agents have split into two swarms and not merged yet. */
  readonly otherSwarmRuns: number;
  /** Other agents that the console offers to switch to if this agent stops responding. */
  readonly others: readonly { readonly name: string; readonly api: string }[];
  readonly readOnly: boolean;
  readonly asksOperators: boolean;
  /** The reason why this agent refuses uploaded scripts, or null if it accepts them. */
  readonly scriptRefusal: string | null;
  /** Present if the agent was started by `loadswarm locust`. */
  readonly hasLocustfile?: true;
  /** The list of runs in Grafana. Present if this agent has `--grafana-url` and pushes metrics. */
  readonly grafanaHome?: string | undefined;
}

/** The response of POST /api/v1/validate. Only errors and warnings in the test's main file have a line and column. */
export interface Validation {
  readonly ok: boolean;
  readonly faults: readonly Diagnostic[];
  readonly warnings: readonly Diagnostic[];
  /** The description of the test's load, as `loadswarm validate` prints it. Present only if the test is valid. */
  readonly description?: string;
}

/** The process that loads an upload writes this to stdout. */
export interface LoadedUpload extends Validation {
  readonly document?: string;
  /** The test's files. Each was written to the folder `UploadJob.results`, with its hash as the file name. */
  readonly blobs?: readonly { readonly sha256: string; readonly sizeBytes: number }[];
}

/** The process that loads an upload gets this as its argument. */
export interface UploadJob {
  readonly contentType: string;
  readonly scriptRefusal: string | null;
  /** Maps the name of each external program, such as the Python that imports a locustfile, to its path. */
  readonly programs: Readonly<Record<string, string>>;
  /** The distinct zones of the members. */
  readonly zones: readonly string[];
  /** The folder for the results. It is null if the upload is only validated. */
  readonly results: string | null;
}
