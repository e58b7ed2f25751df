// Defines the options that commands accept for JMeter plans.

import { option, toggle } from "../../loader/options/spec.ts";

export const PROGRAM = {
  option: option(
    "jmeter",
    "string",
    "HOME",
    "folder of the JMeter that runs .jmx files (default: JMETER_HOME, or that of jmeter on the PATH)",
  ),
  agentHelp: "with --allow-scripts, run .jmx files with the JMeter in this folder",
  imageFlag: {
    ...toggle("jmeter", "run JMeter plans too, with an image of the Dockerfile's target jmeter"),
    default: null,
  },
  variables: ["JMETER_HOME", "JAVA_HOME"],
  pathInImage: "/opt/jmeter",
  tests: "JMeter plans",
} as const;

export const PER_PROCESS_LOCKS = toggle(
  "per-process-locks",
  "accept that each agent has its own files, and its own locks, queues and properties of a JMeter plan",
);

export const INPUTS = [PER_PROCESS_LOCKS] as const;
