// Follows the manual with a lasting swarm of `loadswarm up` on a real cluster.
// Kind: real-time, because its runs must keep their rates while the cluster needs both cores.

import { before } from "node:test";
import { busyScaling } from "./cluster/busy-scaling.ts";
import { setUpCompany } from "./cluster/company.ts";
import { group, inCluster } from "./cluster/steps.ts";
import { access, firstRuns, jobs, otherSite, removal, restarts, scaling } from "./cluster/up-steps.ts";

inCluster(() => {
  before(setUpCompany);

  group("with up", () => {
    firstRuns();
    access();
    scaling();
    busyScaling();
    restarts();
    jobs();
    removal();
  });

  group("with another site", otherSite);
});
