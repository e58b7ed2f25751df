// Locates the JMeter that test/support/servers/fetch-jmeter.sh has fetched.
// Needs: jmeter

import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

const home = join(homedir(), ".cache", "loadswarm-jmeter");

/** This also serves as the options of a test: without JMeter it is skipped, and in CI it runs and fails. */
export const JMETER = { home, skip: !existsSync(home) && !process.env["CI"] && `${home} is missing (see .ci/install)` };

/** These values of JAVA_HOME choose the Java that it names now, and the one on the PATH, which may be much newer. */
export const JAVA_HOMES = [...new Set([process.env["JAVA_HOME"] ?? "", ""])];
