// A secret reaches the target, and is masked in the log.

import http from "k6/http";
import secrets from "k6/secrets";
import { BASE, report } from "../lib/report.js";

export default async function () {
  const key = await secrets.get("api_key");
  http.get(`${BASE}/private`, { headers: { "X-Key": key } });
  console.log(`the key is ${key}`);
  report({
    same: key === (await secrets.source("default").get("api_key")),
    missing: await secrets.get("none").catch(() => "rejects"),
  });
}
