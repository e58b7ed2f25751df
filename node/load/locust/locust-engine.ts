// The part of the load engine that runs locustfiles, each in Python processes of its own.

import { ChildEngine } from "../child/child-engine.ts";
import { LocustRun, type LocustRunOptions } from "./locust-run.ts";

export class LocustEngine extends ChildEngine {
  constructor(options: LocustRunOptions) {
    super(options, (run, plan, inputs) => new LocustRun(run, plan, inputs, options));
  }
}
