// Setup, the iteration and teardown may be async.

import http from "k6/http";
import { BASE } from "../lib/report.js";

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const fromInit = await Promise.resolve("init");

export async function setup() {
  await pause(10);
  return (await http.asyncRequest("GET", `${BASE}/json`)).json("tags");
}

export default async function (tags) {
  await pause(10);
  http.get(`${BASE}/${fromInit}/${tags[0]}`);
}

export async function teardown(tags) {
  await pause(10);
  http.get(`${BASE}/teardown/${tags[1]}`);
}
