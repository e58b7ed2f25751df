// Each expectation of k6chaijs is a check, and a failed one ends its block.

import { describe, expect } from "https://jslib.k6.io/k6chaijs/4.3.4.3/index.js";
import http from "k6/http";
import { BASE, report } from "../lib/report.js";

export default function () {
  const passed = describe("shop", () => {
    const response = http.get(`${BASE}/json`);
    expect(response.status, "status").to.equal(200);
    expect(response).to.have.validJsonBody();
    expect(response.json("tags"), "tags").to.include("food");
    expect(response.json("items").length, "items").to.be.above(2);
    expect("tea").to.be.a("string");
  });
  const failed = describe("broken", () => {
    expect(http.get(`${BASE}/status/500`).status, "status").to.equal(200);
    http.get(`${BASE}/never`);
  });
  report({ passed, failed });
}
