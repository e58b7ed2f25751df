// Files are opened in the init code only.

import { attempt, report } from "../lib/report.js";

const text = open("../data/users.csv");
const binary = open("./../data/users.csv", "b");
const missing = attempt(() => open("../data/none.txt"));

export default function () {
  report({ text, size: binary.byteLength, missing, late: attempt(() => open("../data/users.csv")) });
}
