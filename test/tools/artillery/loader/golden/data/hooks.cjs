const { createHmac } = require("node:crypto");
const fs = require("fs");
const path = require("path");
const { stringify } = require("querystring");
const { gunzipSync, gzipSync } = require("zlib");
const { shout } = require("./lib/words.cjs");

const people = fs.readFileSync(path.join(__dirname, "people.csv"), "utf8").split("\n");
let users = 0;

module.exports = {
  count(context, events, done) {
    context.vars.user = ++users;
    context.vars.order = { id: 7, tags: ["a", "{{ user }}"] };
    events.emit("counter", "users.seen", 2);
    events.emit("histogram", "basket size", 3);
    events.emit("rate", "users.rate");
    done();
  },
  readLate(context, events, done) {
    fs.readFile(`${__dirname}/prices.csv`, "utf8", (error, text) => {
      context.vars.lengths = [text.length, people.length, gunzipSync(gzipSync("four")).length];
      setTimeout(() => done(error), 5);
    });
  },
  sign(request, context, events, next) {
    request.json = { ...request.json, colour: process.env.COLOUR, word: shout("hi"), unfilled: request.json.user };
    request.headers = { "X-Signature": createHmac("sha256", "key").update(request.method).digest("hex") };
    request.url += `?${stringify({ user: context.vars.user })}`;
    next();
  },
  mark(request, context, events, next) {
    request.headers = { ...request.headers, "x-scenario": context.scenario.name, "x-absent": undefined };
    next();
  },
  note(request, response, context, events, next) {
    const seen = [response.statusCode, response.headers["x-token"], typeof response.body, context.vars.id];
    context.vars.seen = [...seen, request.url.replace(context.vars.target, ""), typeof response.timings.phases.total];
    next();
  },
  more: (context, next) => next(context.vars.$loopCount < 3),
  isFirst: (vars) => vars.user === 1,
  farewell(context, events, done) {
    events.emit("counter", "users.done", 1);
    done();
  },
  refuse: (context, events, done) => done(new Error("out of stock")),
  refuseResponse: (request, response, context, events, next) =>
    next(Object.assign(new Error("no"), { code: "E_MINE" })),
  raise() {
    throw new Error("broken");
  },
  async reject() {
    throw new Error("rejected");
  },
  countError(error, request, context, events, next) {
    events.emit("counter", `seen.${error.code}`, 1);
    next();
  },
  connect(options, context, next) {
    options.target += "/room?token=t";
    options.options.headers = { "x-user": "u" };
    next();
  },
  converse(context, events, done) {
    context.ws.once("message", (data) => {
      context.vars.answer = JSON.parse(data).id;
      done();
    });
    context.ws.send("ask from a function");
  },
};
