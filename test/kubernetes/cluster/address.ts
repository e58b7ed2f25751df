// Names the address of the test cluster.

/** The control plane has this address, and so have the registry and all that a test starts with `Cluster.enter`. */
export const ADDRESS = "10.99.0.1";
export const REGISTRY = `${ADDRESS}:5000`;
