// A path is relative to the module whose init code is running.

import { greeting, read } from "../lib/greetings.js";
import { attempt, report } from "../lib/report.js";

const throughHelper = attempt(() => read("../data/users.csv").length);
const resolved = attempt(() => open(import.meta.resolve("../data/users.csv")).length);

export default function () {
  report({ greeting, throughHelper, resolved });
}
