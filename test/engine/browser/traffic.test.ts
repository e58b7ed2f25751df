// Tests which samples of k6's browser metrics, with which tags, follow from the DevTools events of a visit.
// Kind: simulated, because the events have their own times.

import assert from "node:assert/strict";
import { it } from "node:test";
import { BINDING, Traffic } from "../../../node/engine/browser/host/traffic.ts";

const PAGE = "http://shop/a";
const sent = (more, request) => [
  "Network.requestWillBeSent",
  {
    type: "Document",
    frameId: "main",
    timestamp: 1,
    request: { method: "GET", url: PAGE, headers: {}, ...request },
    ...more,
  },
];
const responseOf = (status, more) => ({ url: PAGE, status, headers: {}, protocol: "h2", timing: {}, ...more });
const answered = (status, more) => [
  "Network.responseReceived",
  { timestamp: 1.25, response: responseOf(status, more) },
];
const finished = ["Network.loadingFinished", { timestamp: 9, encodedDataLength: 700 }];
const failed = (more) => ["Network.loadingFailed", { errorText: "net::ERR_CONNECTION_REFUSED", ...more }];
const vital = (payload, name = BINDING) => ["Runtime.bindingCalled", { name, payload }];
const navigated = (parentId) => ["Page.frameNavigated", { frame: { parentId } }];
const timedOut = (traffic) => traffic.failUnansweredPages();
const closed = (session) => (traffic) => traffic.endSession(session);

/** Returns the samples whose metric begins with `browser_` and `prefix`. The allow-list refuses the host "other". */
function samplesOf(events, prefix = "") {
  const samples = [];
  const traffic = new Traffic(
    (more) => samples.push(...more),
    (url) => url.includes("//other"),
  );
  traffic.mainFrames.add("main");
  for (const event of events) {
    if (typeof event === "function") event(traffic);
    else traffic.take("tab", event[0], { requestId: "1", ...event[1] });
  }
  return samples.filter(({ metric }) => metric.startsWith(`browser_${prefix}`));
}

const valuesOf = (events, prefix) => samplesOf(events, prefix).map(({ value }) => value);

it("a request has k6's samples and tags, and its duration ends with the headers", () => {
  const ofRequest = { method: "GET", resource_type: "Document" };
  const sources = { from_cache: "false", from_prefetch_cache: "false", from_service_worker: "false" };
  const tags = { ...ofRequest, status: "200", proto: "h2", ...sources };
  assert.deepEqual(samplesOf([sent({}, { urlFragment: "#top" }), answered(200), finished, closed("tab")]), [
    { metric: "browser_data_sent", value: "GET /a HTTP/1.1\r\n".length, url: `${PAGE}#top`, tags: ofRequest },
    { metric: "browser_http_req_duration", value: 250, url: PAGE, tags },
    { metric: "browser_data_received", value: 700, url: PAGE, tags },
    { metric: "browser_http_req_failed", value: 0, url: PAGE, tags },
  ]);
});

for (const [field, tag] of Object.entries({
  fromDiskCache: "from_cache",
  fromPrefetchCache: "from_prefetch_cache",
  fromServiceWorker: "from_service_worker",
}))
  it(`a response with ${field} has the tag ${tag}`, () => {
    const [{ tags }] = samplesOf([sent(), answered(200, { [field]: true }), finished], "data_received");
    assert.deepEqual(
      Object.keys(tags).filter((name) => tags[name] === "true"),
      [tag],
    );
  });

it("the bytes sent are those of the headers as they were really sent, and of the body", () => {
  const extra = ["Network.requestWillBeSentExtraInfo", { headers: { cookie: "a=b" } }];
  const events = [extra, sent({}, { method: "POST", postData: "é" }), failed()];
  assert.deepEqual(valuesOf(events, "data_sent"), [Buffer.byteLength("POST /a HTTP/1.1\r\ncookie: a=b\r\né")]);
});

// The last column has the status and the value of each sample of `browser_http_req_failed`.
for (const [name, events, expected] of [
  ["the status 199 fails", [sent(), answered(199), finished], "199:1"],
  ["the status 399 passes", [sent(), answered(399), finished], "399:0"],
  ["the status 400 fails", [sent(), answered(400), finished], "400:1"],
  ["a response that was not fetched is not judged", [sent(), answered(200, { timing: undefined }), finished], ""],
  [
    "each step of a redirect counts",
    [sent(), sent({ redirectResponse: responseOf(302) }), answered(500), finished],
    "302:0 500:1",
  ],
  ["a page that does not arrive fails", [sent(), failed()], "0:1"],
  ["a page that breaks off fails with its status", [sent(), answered(200), failed()], "200:1"],
  ["an image that does not arrive is not judged", [sent({ type: "Image" }), failed()], ""],
  ["a frame that does not arrive is not judged", [sent({ frameId: "advert" }), failed()], ""],
  ["a page that was cancelled is not judged", [sent(), failed({ canceled: true })], ""],
  ["a page of an offline context is not judged", [sent(), failed({ errorText: "net::ERR_INTERNET_DISCONNECTED" })], ""],
  ["a page that the allow-list refuses is not judged", [sent({}, { url: "http://other/" }), failed()], ""],
  [
    "a page for which the script has waited in vain fails once",
    [sent(), timedOut, timedOut, answered(200), finished],
    "0:1",
  ],
  ["a timeout does not fail a page that has answered", [sent(), answered(200), timedOut, finished], "200:0"],
  ["the failure of an unknown request is ignored", [failed()], ""],
])
  it(name, () => {
    const samples = samplesOf(events, "http_req_failed");
    assert.equal(samples.map(({ tags, value }) => `${tags.status}:${value}`).join(" "), expected);
  });

for (const [name, events, expected] of [
  ["a data URL is no request", [sent({}, { url: "data:,a" }), answered(200), finished], []],
  ["a blob is no request", [sent({}, { url: "blob:http://shop/1" }), answered(200), finished], []],
  ["an unfinished request counts only for the bytes sent", [sent(), answered(200), closed("tab")], [17]],
  ["a request without a response counts only for the bytes sent", [sent(), finished], [17]],
  ["a request goes on when another tab closes", [sent(), closed("popup")], []],
])
  it(name, () => assert.deepEqual(valuesOf(events), expected));

it("the names of headers are remembered as they were written", () => {
  const check = ({ writtenNames: { request, response } }) =>
    assert.deepEqual([request.get("x-id"), response.get("etag")], ["X-Id", "ETag"]);
  samplesOf([sent({}, { headers: { "X-Id": "1" } }), answered(200, { headers: { ETag: "1" } }), check]);
});

it("a visit is navigating while a document has no response", () => {
  const states = [];
  const note = (traffic) => states.push(traffic.isNavigating);
  samplesOf([sent({ type: "Image" }), note, sent(), note, answered(200), note]);
  assert.deepEqual(states, [false, true, false]);
});

const lcp = (value, id = "v1", url = PAGE) => vital(`lcp ${value} good ${id} ${url}`);

it("a vital has its page and its rating", () => {
  const [{ metric, value, url, tags }] = samplesOf([vital(`cls 0.3 poor v1 ${PAGE}`), navigated()]);
  assert.deepEqual([metric, value, url, tags], ["browser_web_vital_cls", 0.3, PAGE, { rating: "poor" }]);
});

for (const [name, events, expected] of [
  ["a document gives the latest value of a vital, once", [lcp(1), lcp(2), navigated(), closed("tab")], [2]],
  [
    "a vital that is measured anew counts anew",
    [lcp(1), lcp(2, "v2"), lcp(3, "v2", `${PAGE}/b`), closed("tab")],
    [1, 2, 3],
  ],
  ["a frame's navigation does not end the document", [lcp(1), navigated("main"), lcp(2), closed("tab")], [2]],
  ["an empty page has no vitals", [lcp(1, "v1", "about:blank"), navigated()], []],
  ["Chromium's error page has no vitals", [lcp(1, "v1", "chrome-error://chromewebdata/"), navigated()], []],
  ["a vital must be a number", [lcp("NaN"), navigated()], []],
  ["a vital must have a known name", [vital(`fid 1 good v1 ${PAGE}`), navigated()], []],
  ["a vital must have a known rating", [vital(`lcp 1 fine v1 ${PAGE}`), navigated()], []],
  ["another function reports no vital", [vital(`lcp 1 good v1 ${PAGE}`, "other"), navigated()], []],
])
  it(name, () => assert.deepEqual(valuesOf(events), expected));

it("a document keeps 500 vitals at most", () => {
  assert.equal(valuesOf([...Array.from({ length: 501 }, (_, i) => lcp(1, i)), navigated()]).length, 500);
});
