// Writes an Artillery file with a processor, which loadswarm and real Artillery both run.

import { write } from "./scripts.ts";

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

/** Returns the path of the file. Each user sends two requests in each of its rounds. */
export function writeArtilleryFile(folder: string, url: string, phase: object, rounds: number): string {
  write(folder, "processor.cjs", PROCESSOR);
  const config = { target: url, processor: "./processor.cjs", phases: [phase] };
  const scenarios = [{ flow: [{ loop: STEPS, count: rounds }] }];
  return write(folder, "test.json", JSON.stringify({ config, scenarios }));
}
