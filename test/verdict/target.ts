// The target and the store of its metrics, which both halves share. Neither has a clock or a socket.

export const KEY = "right-key";
export const [QUERY, QUERY_LIMIT] = ["max(app_cpu)", "max<0.8"];

/** In a run with few failures only this order fails, which is after any warm-up. */
const RARE_FAILURE = 50;

export class Target {
  /** Each entry has the `path` and the time `atMs`, and says whether the answer `isGood`. */
  log = [];
  /** The harms of the target begin when this is set. */
  isHarming = false;
  /** A target that is warming up fails every request for an order. */
  isCold = false;
  /** The run has ended, so no answer needs to wait any more. */
  isOver = false;
  #run;
  #counts = new Map();

  constructor(run) {
    this.#run = run;
  }

  /** Returns the status and the body, or null if the request is never answered. */
  answer(url, atMs) {
    const { pathname, searchParams } = new URL(url, "http://127.0.0.1");
    const path = pathname.replace(/\d+$/, "ID");
    const count = this.countOf(path) + 1;
    this.#counts.set(path, count);
    const usual = USUAL[path] ?? { status: 404, body: "{}" };
    const answer =
      path === "/items" && searchParams.get("key") !== KEY ? failing(401) : this.#harmed(path, count, usual);
    // A VU that orders as another user gets an ordinary answer, but that is not the planned load.
    const isOwn = searchParams.get("vu") === searchParams.get("user");
    this.log.push({ path, atMs, isGood: isOwn && (answer === usual || (path === ORDER && this.isCold)) });
    return answer;
  }

  #harmed(path, count, usual) {
    const { harm, odd, oneIn } = this.#run;
    if (path === "/login") return count === 2 || count === 3 ? failing(503) : usual;
    const name = this.isHarming ? harm?.name : undefined;
    const isHit = count % oneIn === 0;
    if (name === "only 503" || (name === "some 503" && path === ORDER && isHit)) return failing(503);
    if (name === "hanging" && path === ORDER) return null;
    if (name === "wrong content" && path === "/items" && isHit) return { status: 200, body: '{"id":7,"stock":"none"}' };
    if (name === "renamed member" && path === "/items") return { status: 200, body: '{"number":7,"stock":"plenty"}' };
    const isRare = odd.includes("few failures") && count === RARE_FAILURE;
    return path === ORDER && (isRare || this.isCold) ? failing(503) : usual;
  }

  countOf(path) {
    return this.#counts.get(path) ?? 0;
  }

  /** The visits in which the target has served both requests, at most. */
  get served() {
    const goodOf = (path) => this.log.filter((entry) => entry.path === path && entry.isGood).length;
    return Math.min(goodOf("/items"), goodOf(ORDER));
  }
}

const ORDER = "/orders/ID";
const USUAL = {
  "/items": { status: 200, body: '{"id":7,"stock":"plenty"}' },
  [ORDER]: { status: 200, body: "{}" },
  "/login": { status: 200, body: '{"token":"valid-token"}' },
};
const failing = (status) => ({ status, body: "{}" });

/**
 * Returns the value of a query for the time `atMs`, or null if it has no series. `fromMs` is when the harm has begun, and
 * `peakMs` is when the last visits were made.
 */
export function readingOf({ harm }, query, atMs, { fromMs, peakMs }) {
  const name = atMs >= fromMs ? harm?.name : undefined;
  if (name === "blind query") return null;
  // The store has a sample for every moment.
  if (query.includes("timestamp(")) return atMs / 1000;
  if (name === "infinite answer") return Infinity;
  return name === "peak at the end" && atMs >= peakMs ? 0.99 : 0.3;
}
