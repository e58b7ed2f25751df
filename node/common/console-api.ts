// Defines what the console, the agent's API and the process that loads an upload tell each other.

import type { Diagnostic } from "./diagnostic.ts";

/** An upload may have this size. The process that loads it holds it in memory twice. */
export const MAX_UPLOAD_BYTES = 64 * 2 ** 20;

/** The response of GET /api/v1/status. It stays small in a swarm of any size, because every console polls it. */
export interface Status {
  readonly name: string;
  readonly version: string;
  readonly members: number;
  readonly unreachable: number;
  readonly quorum: boolean;
  /** This counts the active runs that belong to another swarm. */
  readonly otherSwarmRuns: number;
  /** The console offers these agents if its own stops responding. */
  readonly others: readonly { readonly name: string; readonly api: string }[];
  readonly readOnly: boolean;
  readonly asksOperators: boolean;
  /** Says why this agent takes no uploaded script, or is null if it takes them. */
  readonly scriptRefusal: string | null;
  /** This is present if `loadswarm locust` has started the agent. */
  readonly hasLocustfile?: true;
}

/** The response of POST /api/v1/validate. A diagnostic has a position only if it is in the main file. */
export interface Validation {
  readonly ok: boolean;
  readonly faults: readonly Diagnostic[];
  readonly warnings: readonly Diagnostic[];
  /** A valid source has a description of its load, as `loadswarm validate` prints it. */
  readonly description?: string;
}

/** The process that loads an upload writes this to stdout. */
export interface LoadedUpload extends Validation {
  readonly document?: string;
  /** Each of these files has been written to the folder of the results, named by its hash. */
  readonly blobs?: readonly { readonly sha256: string; readonly sizeBytes: number }[];
}

/** The process that loads an upload gets this as its argument. */
export interface UploadJob {
  readonly contentType: string;
  readonly scriptRefusal: string | null;
  /** The paths of the agent's programs by their names, such as that of the Python that imports a locustfile. */
  readonly programs: Readonly<Record<string, string>>;
  /** The distinct zones of the members. */
  readonly zones: readonly string[];
  /** The folder for the results. It is null if the upload is only validated. */
  readonly results: string | null;
}
