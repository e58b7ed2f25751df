// Lists the flags of Artillery's commands, as its release 2.0.34 has them.

import type { PeerFlag } from "../../../cli/tool-command/flag-table.ts";

const HELP: PeerFlag = { name: "help", short: "h", help: "show this help" };
const OUTPUT: PeerFlag = {
  name: "output",
  short: "o",
  value: "FILE",
  help: "write Artillery's JSON report to this file or folder",
};
const INSECURE: PeerFlag = { name: "insecure", short: "k", help: "do not verify the target's certificate" };
const QUIET: PeerFlag = { name: "quiet", short: "q", help: "print no progress and no summary" };
const OF_THE_CLOUD = "it is for Artillery Cloud; a swarm keeps its own history";

export const RUN_FLAGS: readonly PeerFlag[] = [
  { name: "target", short: "t", value: "URL", help: "replace config.target" },
  { name: "environment", short: "e", value: "NAME", help: "apply this entry of config.environments" },
  { name: "config", short: "c", value: "FILE", help: "merge this file into the test" },
  { name: "input", short: "i", value: "FILE", help: "merge this file into the test, like a further argument" },
  { name: "overrides", value: "JSON", help: "replace these parts of the test" },
  { name: "variables", short: "v", value: "JSON", help: "set these config.variables" },
  { name: "payload", short: "p", value: "FILE", help: "read the rows of config.payload from this CSV file" },
  { name: "dotenv", value: "FILE", help: "read environment variables from this file" },
  { name: "env-file", value: "FILE", help: "the same as --dotenv" },
  { name: "scenario-name", value: "NAME", help: "give all users to the scenario that has or matches this name" },
  { name: "solo", short: "s", help: "run one user in place of the phases" },
  INSECURE,
  OUTPUT,
  QUIET,
  { name: "platform", value: "NAME", help: "only local; for several machines, use --to" },
  { name: "platform-opt", value: "KEY=VALUE", noEffect: "it is for Artillery's cloud platforms" },
  {
    name: "count",
    value: "N",
    noEffect: "it is for Artillery's cloud platforms; --agents and --to share out the load",
  },
  {
    name: "record",
    refused: "nothing is sent to Artillery Cloud; leave it out, and use --output or the history of a swarm",
  },
  { name: "key", value: "KEY", noEffect: OF_THE_CLOUD },
  { name: "name", value: "NAME", noEffect: OF_THE_CLOUD },
  { name: "note", value: "TEXT", noEffect: OF_THE_CLOUD },
  { name: "tags", value: "TAGS", noEffect: OF_THE_CLOUD },
  HELP,
];

export const QUICK_FLAGS: readonly PeerFlag[] = [
  { name: "count", short: "c", value: "N", help: "start this many users within a second (default: 10)" },
  { name: "num", short: "n", value: "N", help: "each user sends this many requests or messages (default: 10)" },
  INSECURE,
  OUTPUT,
  QUIET,
  HELP,
];

export const REPORT_FLAGS: readonly PeerFlag[] = [
  {
    name: "output",
    short: "o",
    value: "FILE",
    help: "write the page to this file (default: the report's name and .html)",
  },
  HELP,
];
