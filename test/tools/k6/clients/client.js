// The generated programs use this file twice: as a file of the script, and as an installed package.

import { connect } from "node:http2";
import axios from "axios";
import got from "got";
import { request } from "undici";

let token = "";
let session;

export const logIn = (value) => void (token = value);
export const close = () => session?.close();
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function textOf(chunks) {
  let text = "";
  for await (const chunk of chunks) text += Buffer.from(chunk);
  return text;
}

const streamed = (status, chunks) => ({ status, chunks, text: () => textOf(chunks) });
const responseOf = (stream) => new Promise((resolve, reject) => stream.on("response", resolve).on("error", reject));

/** Each resolves once the headers have come. */
const OPENERS = {
  async fetch(url, options) {
    const response = await fetch(url, options);
    return { status: response.status, chunks: response.body ?? [], text: () => response.text() };
  },
  async axios(url, { body: data, ...options }) {
    const response = await axios(url, { ...options, data, responseType: "stream", validateStatus: null, proxy: false });
    response.data.on("error", () => {});
    return streamed(response.status, response.data);
  },
  async got(url, options) {
    const stream = got.stream(url, { ...options, throwHttpErrors: false });
    return streamed((await responseOf(stream)).statusCode, stream);
  },
  async undici(url, options) {
    const { statusCode, body } = await request(url, options);
    body.on("error", () => {});
    return { status: statusCode, chunks: body, text: () => body.text() };
  },
  async http2(url, { method, headers, body, signal }) {
    const { origin, pathname, search } = new URL(url);
    session ??= connect(origin);
    const stream = session.request({ ...headers, ":method": method, ":path": pathname + search }, { signal });
    if (body !== undefined) stream.write(body, () => stream.end());
    return streamed((await responseOf(stream))[":status"], stream);
  },
};

/** These resolve once the body has come. */
const GETTERS = {
  async axios(url, { body: data, ...options }) {
    const response = await axios(url, { ...options, data, responseType: "text", validateStatus: null, proxy: false });
    return { status: response.status, text: () => response.data };
  },
  async got(url, options) {
    const response = await got(url, { ...options, throwHttpErrors: false, retry: { limit: 0 } });
    return { status: response.statusCode, text: () => response.body };
  },
};

/** Large buffers make V8 collect the whole heap, also where there is no `gc`. */
async function collectGarbage() {
  let kept = [];
  for (let i = 0; i < 8; i++) {
    kept = [...kept.slice(-3), new ArrayBuffer(32e6)];
    await pause(5);
  }
}

async function readWhole({ status, text }) {
  const body = await text();
  return `${status} ${body.length} ${body.slice(-10)}`;
}

/** Each gets a function that sends, and returns what the user has seen. */
const ACTIONS = {
  read: async (send) => readWhole(await send()),
  get: async (send) => readWhole(await send(GETTERS)),
  ignore: async (send) => (await send()).status,
  async retry(send) {
    const first = await ACTIONS.read(send).catch(() => "error");
    return `${first}, ${await readWhole(await send(OPENERS, "whole"))}`;
  },
  async leave(send) {
    for await (const chunk of (await send()).chunks) return chunk.length > 0;
  },
  async "leave-later"(send) {
    for await (const chunk of (await send()).chunks) return await pause(20).then(() => chunk.length > 0);
  },
  async "abort-at-chunk"(send, controller) {
    for await (const chunk of (await send()).chunks) if (chunk.length > 0) controller.abort();
  },
  async "abort-then-read"(send, controller) {
    const response = await send();
    await pause(30);
    controller.abort();
    return readWhole(response);
  },
  async "give-up"(send, controller, { collects }) {
    const response = await send();
    void (collects ? collectGarbage() : pause(1)).then(() => setTimeout(() => controller.abort(), 40));
    return readWhole(response);
  },
  async "give-up-early"(send, controller, _, arrived) {
    void arrived().then(() => controller.abort());
    return readWhole(await send());
  },
};

/** Never rejects. A step that hangs returns "hangs", so that the other programs of its batch still run. */
export function perform(step, urlOf) {
  const controller = new AbortController();
  const headers = { authorization: token, "x-polyfilled": globalThis.loginStore?.user ?? "" };
  const options = { method: step.body ? "POST" : "GET", body: step.body, headers, signal: controller.signal };
  const send = (senders = OPENERS, kind = step.kind) => senders[step.client](urlOf(kind, step.client), options);
  const arrived = () => fetch(urlOf("arrived")).then((response) => response.text());
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, 8000, "hangs");
    void ACTIONS[step.action](send, controller, step, arrived)
      .catch(({ name, code }) => `${name} ${typeof code === "string" ? code : ""}`)
      .then(resolve)
      .finally(() => clearTimeout(timer));
  });
}
