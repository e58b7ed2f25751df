// Sizes a swarm for a real locustfile.

import assert from "node:assert/strict";
import { it } from "node:test";
import { find, objectsOf } from "../../../kubernetes/manifest.ts";
import { LOCUST_2 } from "../../../support/python.ts";
import { folderWith, ours } from "./support.ts";

const FILES = {
  "plan.yaml": "name: p\ntarget: http://127.0.0.1:1\nlocust: { file: a.py, users: 2000, spawnRate: 100 }",
  "a.py": `
from locust import HttpUser, task

class Visitor(HttpUser):
    @task
    def visit(self):
        self.client.get("/")
`,
};

it("plan-capacity and up --for size a locustfile by Locust's cost", LOCUST_2, async () => {
  const place = { python: LOCUST_2.python, cwd: folderWith(FILES) };
  const estimate = await ours("plan-capacity plan.yaml --node-cores 3", place);
  assert.match(estimate.stdout, /16 agents of 2 processes.*not to sleep.*FastHttpUser/s, estimate.stderr);
  const up = await ours("up k8s://load --dry-run --for plan.yaml --cpu 2", place);
  assert.equal(up.code, 0, up.stderr);
  const { replicas, template } = find(objectsOf(up.stdout), "Deployment/loadswarm").spec;
  assert.equal(replicas, 16);
  assert.match(template.spec.containers[0].image, /^loadswarm-locust:/);
});
