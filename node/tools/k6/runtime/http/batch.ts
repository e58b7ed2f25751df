// `http.batch` sends several requests at once, within the limits of the options `batch` and `batchPerHost`.

import { suspend } from "../contract.ts";
import { InvalidRequest } from "./errors.ts";
import { requestOf, type ScriptRequest, type Sender } from "./request.ts";
import { Response } from "./response.ts";
import { invalidResponseOf, responseTo, send } from "./send.ts";
import { NamedUrl } from "./url.ts";

export function batch(sender: Sender, args: readonly unknown[]): unknown {
  sender.vu.tagsFor("Using batch");
  const [all] = args;
  if (args.length === 0) throw new Error("no argument was provided to http.batch()");
  if (args.length > 1) throw new Error("http.batch() accepts only an array or an object of requests");
  if (typeof all !== "object" || all === null) throw new TypeError(`invalid http.batch() argument type ${typeof all}`);
  const keys = Object.keys(all);
  const shaped = (responses: readonly (Response | null)[]): unknown =>
    Array.isArray(all) ? responses : Object.fromEntries(keys.map((key, i) => [key, responses[i]]));
  const requests: ScriptRequest[] = [];
  try {
    for (const key of keys) requests.push(requestOf(sender, ...argumentsOf(key, Reflect.get(all, key))));
  } catch (error) {
    // As in k6, if one request is invalid, no request of the batch is sent.
    const invalid = invalidResponseOf(sender, error);
    return shaped(
      keys.map((_, i) => (i > requests.length ? null : i < requests.length ? new Response(null, null, send) : invalid)),
    );
  }
  return requests.length === 0 ? shaped([]) : suspend(sendAll(sender, requests).then(shaped));
}

function argumentsOf(key: string, request: unknown): [method: string, url: unknown, body: unknown, params: unknown] {
  if (typeof request !== "object" || request === null || request instanceof NamedUrl)
    return ["GET", request, null, null];
  if (Array.isArray(request)) {
    if (request.length < 2) throw new InvalidRequest(`invalid batch request ${key}: it needs a method and a URL`);
    return [methodOf(request[0]), request[1], request[2], request[3]];
  }
  if (!("url" in request)) throw new InvalidRequest(`batch request ${key} doesn't have a url key`);
  const { method: written, url, body, params } = request as Record<string, unknown>;
  if (written === undefined) return ["GET", url, body, params];
  const method = methodOf(written).toUpperCase();
  return [method, url, method === "GET" || method === "HEAD" ? null : body, params];
}

function methodOf(method: unknown): string {
  if (typeof method === "string") return method;
  throw new InvalidRequest(`invalid method type '${typeof method}'`);
}

/** Sends the requests and waits for all of them. If any of them throws, the promise rejects with the first error. */
function sendAll({ vu }: Sender, requests: readonly ScriptRequest[]): Promise<Response[]> {
  const { batch: limit, batchPerHost } = vu.script.options;
  const { promise, resolve, reject } = Promise.withResolvers<Response[]>();
  const responses = new Array<Response>(requests.length);
  const errors: unknown[] = [];
  const hosts = [...Map.groupBy(requests.keys(), (i) => requests[i]!.target.url.origin).values()].map((waiting) => ({
    waiting: waiting.reverse(),
    inFlight: 0,
  }));
  let inFlight = 0;
  const startMore = (): void => {
    for (const host of hosts) {
      while (host.waiting.length > 0 && host.inFlight < batchPerHost && inFlight < limit && vu.isRunning) {
        const i = host.waiting.pop()!;
        const onEnd = (): void => {
          host.inFlight--;
          inFlight--;
          startMore();
        };
        host.inFlight++;
        inFlight++;
        responseTo(requests[i]!).then(
          (response) => {
            responses[i] = response;
            onEnd();
          },
          (error) => {
            errors.push(error);
            onEnd();
          },
        );
      }
    }
    if (inFlight > 0) return;
    if (errors.length > 0) reject(errors[0]);
    else resolve(responses);
  };
  startMore();
  return promise;
}
