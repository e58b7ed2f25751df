// Timers fire in order after the synchronous code, and the iteration waits for them.

import { sleep } from "k6";
import http from "k6/http";
import { setTimeout as later } from "k6/timers";
import { BASE } from "../lib/report.js";

export const options = { iterations: 2 };

export default function () {
  setTimeout((a, b) => http.get(`${BASE}/timeout/${a}/${b}`), 0, "x", __ITER);
  clearTimeout(later(() => http.get(`${BASE}/never`), 5));
  Promise.resolve().then(() => http.get(`${BASE}/microtask`));
  sleep(0.03);
  http.get(`${BASE}/synchronous`);
  let ticks = 0;
  const interval = setInterval(() => {
    http.get(`${BASE}/tick/${++ticks}`);
    if (ticks === 3) clearInterval(interval);
  }, 10);
}
