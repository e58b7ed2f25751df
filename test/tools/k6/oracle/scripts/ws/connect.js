// k6/ws blocks the VU, and its handlers may block in turn.
import { check, sleep } from "k6";
import http from "k6/http";
import ws from "k6/ws";
import { report } from "../lib/report.js";

const HOST = `127.0.0.1:${__ENV.PORT}`;
export const options = { thresholds: { "ws_msgs_sent{room:a}": ["count==3"], ws_ping: ["max<60000"] } };

export default function () {
  const seen = [];
  setTimeout(() => report([...seen, "global timer"]), 0);
  http.cookieJar().set(`http://${HOST}/`, "user", "ada");
  const params = { headers: { "x-app": "chat" }, tags: { room: "a" }, compression: "deflate" };
  const response = ws.connect(`ws://${HOST}/cookie`, params, (socket) => {
    seen.push(http.get(`http://${HOST}/before-open`).status);
    socket.on("open", () => {
      socket.send("grüße");
      socket.send(42);
      socket.sendBinary(new Uint8Array([1, 2]).buffer);
    });
    socket.on("message", (text) => {
      sleep(0.01);
      seen.push(text, http.get(`http://${HOST}/in-handler`).status);
    });
    socket.on("binaryMessage", (buffer) => {
      seen.push([...new Uint8Array(buffer)]);
      socket.ping();
    });
    socket.on("pong", () => {
      let ticks = 0;
      socket.setInterval(() => ++ticks === 3 && socket.setTimeout(leave, 1), 5);
      socket.setTimeout(() => seen.push("too late"), 60000);
    });
    function leave() {
      socket.close(4000);
      seen.push("after close");
    }
    socket.on("close", (code) => seen.push(code, http.get(`http://${HOST}/on-close`).status));
  });
  check(response, { switched: (r) => r.status === 101 });
  seen.push(response.url, response.error, response.body, response.headers.Upgrade);
}
