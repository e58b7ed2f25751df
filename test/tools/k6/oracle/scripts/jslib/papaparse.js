// Papa Parse reads a CSV file into a SharedArray.

import papaparse from "https://jslib.k6.io/papaparse/5.1.1/index.js";
import { SharedArray } from "k6/data";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { iterations: 3 };

const users = new SharedArray(
  "users",
  () => papaparse.parse(open("../data/users.csv"), { header: true, skipEmptyLines: true }).data,
);

export default function () {
  http.post(`${BASE}/login`, users[__ITER]);
  http.post(`${BASE}/export`, papaparse.unparse([[users[__ITER].city, 1]]));
}
