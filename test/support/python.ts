// Locates the two Python environments with Locust that `.ci/install` makes.

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** The result also serves as the options of a test: without that Python it is skipped, and in CI it runs and fails. */
function environment(name: string): { python: string; skip: string | false } {
  const python = join(homedir(), ".cache", name, "bin/python");
  return { python, skip: !existsSync(python) && !process.env["CI"] && `${python} is missing (see .ci/install)` };
}

/** This environment has Locust 2.x, grpcio, ruff and mypy. */
export const LOCUST_2 = environment("loadswarm-locust");
/** This one has Python 3.8, Locust 1.1.1 and grpcio. */
export const LOCUST_1 = environment("loadswarm-locust-1");
