// Locates the two Python environments with Locust that `.ci/install` makes.
// Needs: locust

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
/** This folder has locust-plugins and PyYAML. On PYTHONPATH, it stands for packages that only the user has. */
export const USER_PACKAGES = join(homedir(), ".cache/loadswarm-locust-packages/site-packages");
export const WITH_USER_PACKAGES = {
  skip:
    LOCUST_2.skip ||
    (!existsSync(USER_PACKAGES) && !process.env["CI"] && `${USER_PACKAGES} is missing (see .ci/install)`),
};
/** This folder has pandas and NumPy for the Python of `LOCUST_2`. */
export const PANDAS_FOLDER = join(homedir(), ".cache/loadswarm-locust-pandas/site-packages");
export const WITH_PANDAS = {
  skip: !existsSync(PANDAS_FOLDER) && !process.env["CI"] && `${PANDAS_FOLDER} is missing (see .ci/install)`,
};
/** This folder has the program uv. */
export const UV_FOLDER = join(homedir(), ".cache/loadswarm-locust-uv/bin");
export const WITH_UV = {
  skip: !existsSync(UV_FOLDER) && !process.env["CI"] && `${UV_FOLDER} is missing (see .ci/install)`,
};
/** This one has Python 3.8, Locust 1.1.1 and grpcio. */
export const LOCUST_1 = environment("loadswarm-locust-1");
