// Takes the manual's commands for one test on a cluster, as a user types them who has only the role admin in a company's namespace.

import { read } from "../../conventions/repository.ts";
import { blockAfter } from "./manual.ts";
import { bed } from "./steps.ts";
import { IMAGE } from "./up-steps.ts";

export const [BUILD, UP] = blockAfter("# Run on a cluster", read("docs/kubernetes.md"), { IMAGE }).trim().split("\n");
export const up = (flags: string, file: string) =>
  `KUBECONFIG=team ${UP!.replace(" -- ", ` --patch pods.yaml ${flags} -- `).replace("script.js", file)}`;
export const leftovers = async () =>
  (await bed.cluster.run("kubectl -n my-team get all,secrets,configmaps,serviceaccounts,networkpolicies,pdb -o name"))
    .split("\n")
    .filter((name) => name.includes("loadswarm"));
