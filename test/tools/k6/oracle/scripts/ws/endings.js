// The ways in which a connection of k6/ws fails or is ended by the server.
import ws from "k6/ws";
import { report } from "../lib/report.js";

const BASE = `ws://127.0.0.1:${__ENV.PORT}`;

export default function () {
  for (const replies of [["ping", "bye", 1000], [4003], [1011], ["drop"], ["reset"], ["invalid"]]) {
    const seen = [];
    ws.connect(`${BASE}/script`, (socket) => {
      socket.on("open", () => socket.send(JSON.stringify(replies)));
      for (const name of ["ping", "message", "close"]) socket.on(name, (value) => seen.push([name, value]));
      // An error of the operating system names a port in k6.
      socket.on("error", (error) => seen.push(error.error().replace(/^(?!websocket:).+/, "of the system")));
    });
    report(seen);
  }
  for (const url of [`${BASE}/login`, `${BASE}/page`, "http://127.0.0.1/"]) {
    const { status, body, error } = ws.connect(url, null, () => report("never"));
    report([status, body, error]);
  }
  const late = [];
  ws.connect(`${BASE}/silent`, (socket) => {
    socket.on("error", (error) => late.push(error.error()));
    socket.on("open", () => socket.close());
    socket.on("close", () => socket.send("too late"));
  });
  report(late);
  const thrown = [];
  for (const misuse of [(socket) => socket.setTimeout(() => {}, 0), (socket) => socket.sendBinary("text")]) {
    try {
      ws.connect(BASE, (socket) => {
        socket.on("open", () => misuse(socket));
        socket.on("close", (code) => thrown.push(code));
      });
    } catch (error) {
      thrown.push(error.message);
    }
  }
  report(thrown);
}
