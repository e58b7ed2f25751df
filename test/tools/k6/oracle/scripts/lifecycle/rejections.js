// A rejected promise ends its iteration only.

import { fail } from "k6";
import http from "k6/http";
import { BASE } from "../lib/report.js";

export const options = { iterations: 3 };

export default async function () {
  await http.asyncRequest("GET", `${BASE}/before/${__ITER}`);
  if (__ITER === 0) throw new Error("<<rejected>>");
  if (__ITER === 1) await new Promise(() => setTimeout(() => fail("<<in a timer>>"), 1));
  http.get(`${BASE}/after/${__ITER}`);
}
