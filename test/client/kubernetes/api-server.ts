// Serves as much of Kubernetes' API as real kubectl needs to list pods, to ask for rights and to forward a port.

import { once } from "node:events";
import { createServer } from "node:https";
import { connect } from "node:net";
import { constants, createDeflate } from "node:zlib";
import { CERTIFICATE, KEY } from "../../engine/certificate.ts";

const PODS = "/api/v1/namespaces/load/pods";
const AUTHORIZATION = { groupVersion: "authorization.k8s.io/v1", version: "v1" };
const [SYN_STREAM, SYN_REPLY, FIN] = [1, 2, 1];

/** Serves one pod of fake-cluster.ts, to the holder of `token` only. */
export async function startApiServer({ object, port }, token) {
  const pod = { apiVersion: "v1", kind: "Pod", ...object, metadata: { ...object.metadata, namespace: "load" } };
  const documents = {
    "/api": { kind: "APIVersions", versions: ["v1"] },
    "/apis": {
      kind: "APIGroupList",
      groups: [{ name: "authorization.k8s.io", versions: [AUTHORIZATION], preferredVersion: AUTHORIZATION }],
    },
    "/apis/authorization.k8s.io/v1": {
      kind: "APIResourceList",
      groupVersion: AUTHORIZATION.groupVersion,
      resources: [{ name: "selfsubjectaccessreviews", kind: "SelfSubjectAccessReview", verbs: ["create"] }],
    },
    "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews": {
      apiVersion: AUTHORIZATION.groupVersion,
      kind: "SelfSubjectAccessReview",
      status: { allowed: false },
    },
    "/api/v1/namespaces/load": { apiVersion: "v1", kind: "Namespace", metadata: { name: "load" } },
    "/api/v1": {
      kind: "APIResourceList",
      groupVersion: "v1",
      resources: [
        { name: "pods", singularName: "pod", namespaced: true, kind: "Pod", verbs: ["get", "list"] },
        { name: "namespaces", singularName: "namespace", kind: "Namespace", verbs: ["get"] },
      ],
    },
    [PODS]: { apiVersion: "v1", kind: "PodList", metadata: {}, items: [pod] },
    [`${PODS}/${pod.metadata.name}`]: pod,
  };
  const isKnown = ({ headers }) => headers.authorization === `Bearer ${token}`;
  const server = createServer({ key: KEY, cert: CERTIFICATE }, (request, response) => {
    const document = isKnown(request) ? documents[request.url.split("?")[0]] : undefined;
    response.writeHead(document ? 200 : isKnown(request) ? 404 : 401, { "content-type": "application/json" });
    response.end(JSON.stringify(document ?? {}));
  });
  server.on("upgrade", (request, socket) => {
    socket.on("error", () => {});
    // kubectl asks for a WebSocket first, and falls back to SPDY.
    if (!isKnown(request) || request.method !== "POST") return socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
    return forward(socket, port);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return server.unref();
}

/** Accepts every stream without reading its headers. One that carries data is a connection, and the others are for errors. */
export function forward(socket, port) {
  const headers = "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: portforward.k8s.io";
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${headers}\r\n\r\n`);
  const send = (first, flags, body) => {
    const head = Buffer.alloc(8);
    head.writeUInt32BE(first);
    head.writeUInt32BE(flags * 2 ** 24 + body.length, 4);
    socket.write(Buffer.concat([head, body]));
  };
  const deflate = createDeflate({ flush: constants.Z_SYNC_FLUSH });
  const streams = new Map();
  const onFrame = (first, flags, body) => {
    if (first === 0x80030000 + SYN_STREAM) {
      const reply = () => send(0x80030000 + SYN_REPLY, 0, Buffer.concat([body.subarray(0, 4), deflate.read()]));
      deflate.write(Buffer.alloc(4), reply);
    } else if (first < 2 ** 31) {
      const end = () => send(first, FIN, Buffer.alloc(0));
      if (body.length > 0 && !streams.has(first)) {
        const far = connect(port, "127.0.0.1").on("error", () => {});
        streams.set(first, far.on("data", (data) => send(first, 0, data)).on("close", end));
      }
      streams.get(first)?.write(body);
      if (flags === FIN) (streams.get(first)?.end ?? end).call(streams.get(first));
    }
  };
  let rest = Buffer.alloc(0);
  socket.on("close", () => streams.forEach((far) => far.destroy()));
  socket.on("data", (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 8 && rest.length >= 8 + rest.readUIntBE(5, 3)) {
      const end = 8 + rest.readUIntBE(5, 3);
      onFrame(rest.readUInt32BE(0), rest[4], rest.subarray(8, end));
      rest = rest.subarray(end);
    }
  });
}
