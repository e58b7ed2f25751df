// The headers Upgrade, Expect and Connection are sent as given. A 100 response is skipped, and a 101 response throws.

import http from "k6/http";
import { BASE, report, TLS_BASE } from "../lib/report.js";

export const options = { insecureSkipTLSVerify: true };

function send(url, headers, body = null) {
  try {
    const r = http.request(body === null ? "GET" : "POST", url, body, { headers });
    return [r.status, r.proto, r.body, r.error, r.error_code];
  } catch (error) {
    return error.message;
  }
}

export default function () {
  const chat = { Upgrade: "chat", Connection: "Upgrade" };
  const h2c = { Upgrade: "h2c", Connection: "Upgrade, HTTP2-Settings", "HTTP2-Settings": "AAMAAABk" };
  const websocket = { Upgrade: "websocket", Connection: "keep-alive, Upgrade", "Sec-WebSocket-Version": "13" };
  report({
    ignored: send(`${BASE}/connection`, h2c),
    switched: send(`${BASE}/switch`, chat),
    unasked: send(`${BASE}/switch`, {}),
    continued: [BASE, TLS_BASE].map((base) => send(`${base}/echo`, { Expect: "100-continue" }, "body")),
    unknownExpectation: send(`${BASE}/echo`, { Expect: "more" }, "body")[0],
    overHttp2: [chat, { Connection: "other" }, { Upgrade: "" }].map((headers) => send(`${TLS_BASE}/a`, headers)),
    websocket: send(TLS_BASE, { ...websocket, "Sec-WebSocket-Key": "AAAAAAAAAAAAAAAAAAAAAA==" }),
  });
}
