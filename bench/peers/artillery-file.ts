// Writes an Artillery file with a processor, which loadswarm and real Artillery both run.

import { write } from "./scripts.ts";
import type { Task } from "./workloads.ts";

/** With ten requests each, Artillery keeps up with this many users a second on one core. */
const USERS_PER_SECOND = 50;
const ROUNDS_PER_USER = 5;

const PROCESSOR = `const { createHmac, randomUUID } = require("node:crypto");
exports.makeRating = (context, events, done) => {
  context.vars.rating = { key: randomUUID(), stars: 1 + Math.floor(Math.random() * 5) };
  done();
};
exports.sign = (request, context, events, done) => {
  request.headers = { "x-signature": createHmac("sha256", "key").update(context.vars.rating.key).digest("hex") };
  done();
};
exports.countTitle = (request, response, context, events, done) => {
  events.emit("histogram", "title.length", JSON.parse(response.body).title.length);
  done();
};
`;

const STEPS = [
  { function: "makeRating" },
  { get: { url: "/search", capture: { json: "$.id", as: "id" }, afterResponse: "countTitle" } },
  { post: { url: "/movies/{{ id }}/ratings", json: { rating: "{{ rating }}" }, beforeRequest: "sign" } },
];

/** Returns the path of the file. */
export function writeArtilleryFile({ target, url, seconds }: Task): string {
  write(target.folder, "processor.cjs", PROCESSOR);
  const phases = [{ duration: seconds, arrivalRate: USERS_PER_SECOND }];
  const config = { target: url, processor: "./processor.cjs", phases };
  const scenarios = [{ flow: [{ loop: STEPS, count: ROUNDS_PER_USER }] }];
  return write(target.folder, "test.json", JSON.stringify({ config, scenarios }));
}
