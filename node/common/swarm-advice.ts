// Says what to do when a run is stuck. The command line, the console and an agent's page all use these sentences.

export const NO_QUORUM_ADVICE =
  "Killed agents count for the quorum again when they restart with the same address and state directory. " +
  "New agents or pods do not. If too few will be back, stop the run and start it again.";

export const TWO_SWARMS =
  "the agents form two swarms, and this agent has no part in a run of the other one. " +
  "That run sends no load if its swarm has lost most of its members.";

export const TWO_SWARMS_ADVICE =
  "The swarms merge when the run has ended. If it is stuck, stop it on any agent and start it again.";
