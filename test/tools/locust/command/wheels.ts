// Builds wheels with a real compiled module, and serves them as an index that needs a password.

import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";

/** The module comes from the MarkupSafe of the Python that runs this, so it loads only in that version of Python. */
const BUILD = `
import json, os, platform, sys, zipfile
from markupsafe import _speedups
for job in json.loads(sys.argv[2]):
    name, abi = job["name"], "cp%d%d" % sys.version_info[:2]
    version = job.get("version", "1.0")
    tag = job.get("tag") or f"{abi}-{abi}-manylinux_2_17_{platform.machine()}"
    info, files = f"{name}-{version}.dist-info", dict(job.get("files", {}))
    module = job.get("module", name)
    files[f"{module}/__init__.py"] = job.get("code", "")
    if not tag.endswith("-any"):
        files[f"{module}/__init__.py"] = "from . import _speedups\\n" + job.get("code", "")
        files[f"{module}/{os.path.basename(_speedups.__file__)}"] = open(_speedups.__file__, "rb").read()
    files[f"{info}/METADATA"] = f"Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n" + job.get("fields", "")
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\\nRoot-Is-Purelib: false\\nTag: {tag}\\n"
    files[f"{info}/RECORD"] = "".join(f"{each},,\\n" for each in [*files, f"{info}/RECORD"])
    with zipfile.ZipFile(f"{sys.argv[1]}/{name}-{version}-{tag}.whl", "w") as wheel:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (0o100755 if path.endswith(".sh") else 0o100644) << 16
            wheel.writestr(entry, content)
`;

export function buildWheels(python, folder, wheels) {
  execFileSync(python, ["-c", BUILD, folder, JSON.stringify(wheels)]);
}

export const SECRET = "s3cr3t";

/** The secret is both the password and a part of the path, as some indexes have it. */
export async function startIndex(folder) {
  const requested = [];
  const server = createServer(({ url, headers }, response) => {
    if (headers.authorization !== `Basic ${btoa(`user:${SECRET}`)}`)
      return response.writeHead(401, { "www-authenticate": "Basic" }).end();
    const name = url.split("/").findLast(Boolean);
    requested.push(name);
    const files = readdirSync(folder);
    if (files.includes(name)) return response.end(readFileSync(join(folder, name)));
    const links = files
      .filter((file) => file.startsWith(`${name.replaceAll("-", "_")}-`))
      .map((file) => `<a href="${file}">${file}</a>`);
    response.writeHead(200, { "content-type": "text/html" }).end(`<!DOCTYPE html>${links.join("")}`);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://user:${SECRET}@127.0.0.1:${server.address().port}/${SECRET}/`;
  return { url, requested, close: () => void server.close().closeAllConnections() };
}
