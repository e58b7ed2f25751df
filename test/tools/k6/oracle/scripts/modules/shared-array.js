// A SharedArray reads like an array and cannot be changed.
// requests: sorted

import { SharedArray } from "k6/data";
import exec from "k6/execution";
import http from "k6/http";
import { attempt, BASE, report } from "../lib/report.js";

export const options = { scenarios: { main: { executor: "shared-iterations", vus: 2, iterations: 3 } } };

const users = new SharedArray("users", () => JSON.parse(open("../data/users.json")));

export default function () {
  const index = exec.scenario.iterationInTest;
  http.post(`${BASE}/login`, JSON.stringify(users[index]));
  if (index > 0) return;
  report({
    read: [
      users.length,
      users[9],
      [...users].length,
      users.map((user) => user.name),
      users.filter((user) => user.roles.length > 0).length,
      Array.isArray(users),
    ],
    write: attempt(() => (users[0] = 1)),
    deepWrite: attempt(() => (users[0].name = "eve")),
    late: attempt(() => new SharedArray("late", () => []).length),
  });
}
