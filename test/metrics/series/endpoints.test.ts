import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Readings } from "../../../node/core/aggregation/readings.ts";
import { stepsOf } from "../../../node/core/aggregation/steps.ts";
import { Recorder } from "../../../node/engine/recording/recorder.ts";
import { allocateSeries } from "../../../node/engine/recording/series-layout.ts";
import { SeriesReader } from "../../../node/engine/recording/series-reader.ts";
import { UrlNames } from "../../../node/engine/recording/url-names.ts";
import { ENDPOINT, endpointOf, MAX_URLS } from "../../../node/metrics/series/endpoints.ts";
import { byEndpoint } from "../../../node/metrics/series/folding.ts";
import { mergeSeries } from "../../../node/metrics/series/merge.ts";
import { endpointsOf } from "../../../node/summary/selection.ts";
import { forSeeds } from "../../support/random.ts";

const GROUPED = {
  "http://10.0.0.1:8080/v2/orders/17/invoice": "http://10.0.0.1:8080/v2/orders/{id}/invoice",
  "/users/0b666ad2-642b-4fe1-9fb7-0e8bfe2feb86/": "/users/{id}/",
  "/reports/2026-12-31/day/2026-12-31T10:00:00Z": "/reports/{id}/day/{id}",
  "/a/507f1f77bcf86cd799439011/b/01ARZ3NDEKTSV4RRFFQ69G5FAV": "/a/{id}/b/{id}",
  "/orders/ORD-7/items/sku12345/at/1.534618": "/orders/{id}/items/{id}/at/{id}",
  "/mail/ann@example.com/x/bob%40example.com": "/mail/{id}/x/{id}",
  "/wallets/user/user7/votes/k6-3-17": "/wallets/user/{id}/votes/{id}",
  "/img/123.jpg": "/img/{id}.jpg",
  "/static/main.3f9a2c1b.min.js": "/static/main.{id}.min.js",
  "/cart;jsessionid=A1": "/cart",
  "/search?q=shoes&page=2&q=red#top": "/search?page&q",
  "/app.js?1767139200": "/app.js?{id}",
};
const KEPT = [
  "https://api2.example.com",
  "/api/v1/oauth2/k8s/s3/2fa/sha256/step1",
  "/api/1.0/jquery-3.5.1.min.js",
  "/users/ann/photo.mp4",
  "/orders/{{ $randomNumber(1, 5000) }}",
];

describe("an endpoint", () => {
  for (const [url, endpoint] of Object.entries(GROUPED))
    it(`of ${url} is ${endpoint}`, () => assert.equal(endpointOf(url), endpoint));
  for (const url of KEPT) it(`of ${url} is the URL`, () => assert.equal(endpointOf(url), url));

  it("is short for any URL, and holds no value of a query", () => {
    const pieces = ["/", "/", "?", "&", "=", "#", ";", ".", "-", "@", "1", "20", "a", "Z", "f", "%40", "é"];
    forSeeds(300, (random) => {
      const text = Array.from({ length: random.integer(0, 40) }, () => random.pick(pieces)).join("");
      const endpoint = endpointOf(`http://h/${text.repeat(random.pick([1, 1, 2000]))}?key=secret`);
      assert.ok(endpoint.startsWith("http://h/") && endpoint.length < 3500 && !endpoint.includes("=secret"), text);
    });
  });
});

/** Returns the reader of a thread that has recorded these URLs as a script does. */
function threadWith(urls, method = "GET") {
  const [memory, names, reader] = [allocateSeries(), new UrlNames(), new SeriesReader()];
  const recorder = new Recorder(memory);
  reader.add(memory);
  for (const [i, url] of urls.entries()) {
    const endpoint = names.endpointOf(url);
    const tags = endpoint === url ? { name: url } : { [ENDPOINT]: endpoint, name: names.nameOf(url, endpoint) };
    tags.method = method;
    const key = {
      metric: "http_reqs",
      tags: Object.entries(tags)
        .sort()
        .map(([name, value]) => ({ name, value, isReserved: false })),
    };
    const slot = recorder.intern(key, "requests");
    recorder.request(slot, 1, 1);
    recorder.timings(slot, url.endsWith("slow") ? 80 : 1, 1, 1);
    if (i % 700 === 0) reader.bounded(false);
  }
  return reader;
}

const urlsOf = (from, count) => Array.from({ length: count }, (_, i) => `/a/${from + i}${i % 2 ? "/slow" : ""}`);
const tablesOf = (series) => stepsOf({ planned: [], readings: new Readings(series) });
const countsOf = (table) => Object.entries(table).map(([name, row]) => [name, row.requests, row.duration.max]);

describe("the tables of a run", () => {
  it("list up to 1,000 URLs beside their endpoints", () => {
    const { steps, endpoints } = tablesOf(threadWith(urlsOf(0, MAX_URLS)).bounded(true));
    assert.equal(Object.keys(steps).length, MAX_URLS);
    assert.deepEqual(countsOf(endpoints), [
      ["/a/{id}", 500, 1],
      ["/a/{id}/slow", 500, 80],
    ]);
  });

  it("have only the endpoints beyond that, in whatever order the threads are merged", () => {
    for (const sizes of [[3000], [600, 600], [10, 1200, 10], Array(8).fill(900)]) {
      const lists = sizes.map((size, i) => threadWith(urlsOf(10_000 * i, size)).bounded(true));
      const merged = lists.reduce(mergeSeries, []);
      const half = sizes.reduce((a, b) => a + b) / 2;
      const { steps, endpoints } = tablesOf(merged);
      assert.deepEqual(
        [countsOf(steps), endpoints, merged.length <= (sizes[0] === 600 ? 1200 : 2)],
        [
          [
            ["/a/{id}", half, 1],
            ["/a/{id}/slow", half, 80],
          ],
          undefined,
          true,
        ],
      );
      assert.deepEqual(tablesOf(lists.reduceRight(mergeSeries, [])), { steps });
    }
  });

  it("group the ids that are words, and keep the other pages apart", () => {
    const word = (i) => [...String(i)].map((digit) => "abcdefghij"[digit]).join("");
    const thread = (from) =>
      Array.from({ length: 4000 }, (_, i) => `/users/${word(from + i)}/${i % 2 ? "slow" : "card"}`);
    const lists = [0, 5000].map((from) => threadWith(["/about", ...thread(from)]).bounded(true));
    assert.ok(lists[0].length < 110);
    assert.deepEqual(countsOf(tablesOf(mergeSeries(...lists)).steps), [
      ["/about", 2, 1],
      ["/users/*/card", 4000, 1],
      ["/users/*/slow", 4000, 80],
    ]);
  });
});

it("an agent exports endpoints from the first request, so that no counter moves", () => {
  const series = byEndpoint().of(threadWith(urlsOf(0, 6)).all());
  assert.deepEqual(
    series.map(({ tags, value }) => [...tags.map(({ value }) => value), value.count]),
    [
      ["GET", "/a/{id}", 3],
      ["GET", "/a/{id}/slow", 3],
    ],
  );
});

for (const count of [40, 120, 1100, 12_000])
  it(`beside ${count} ids and slugs, each method and frequent route has a row, which a threshold can name`, () => {
    const slugs = Array.from({ length: count }, (_, i) => `/shop/${String(i).replace(/./g, (d) => "ghijklmnop"[d])}`);
    const reads = threadWith([...slugs, ...urlsOf(0, count), ...Array(30).fill("/shop/checkout")]);
    const series = mergeSeries(reads.bounded(true), threadWith(["/a/1", "/a/2"], "PUT").bounded(true));
    const rows = endpointsOf(tablesOf(series));
    assert.deepEqual([rows["GET /a/{id}"].requests, rows["PUT /a/{id}"].requests], [count / 2, 2]);
    assert.ok(rows["/shop/checkout"].requests >= (count < MAX_URLS ? 30 : 25));
    const selected = (name) => new Readings(series).read("http_reqs", { name })?.sum;
    for (const [name, { requests }] of Object.entries(rows)) assert.equal(selected(name), requests, name);
    assert.ok(selected("/shop/*") >= count);
  });
