// The helpers of k6-utils stay within their bounds.

import {
  findBetween,
  randomIntBetween,
  randomItem,
  randomString,
  uuidv4,
} from "https://jslib.k6.io/k6-utils/1.4.0/index.js";
import { report } from "../lib/report.js";

export default function () {
  const many = (make) => [...new Set(Array.from({ length: 300 }, make))].sort();
  report({
    integers: many(() => randomIntBetween(2, 4)),
    items: many(() => randomItem(["a", "b"])),
    strings: [/^[a-z]{8}$/.test(randomString(8)), many(() => randomString(2, "xy"))],
    uuids: many(() => /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/.test(uuidv4())),
    between: [
      findBetween("[a] [b]", "[", "]"),
      findBetween("[a] [b]", "[", "]", true),
      findBetween("a", "[", "]"),
      findBetween("a", "[", "]", true),
    ],
  });
}
