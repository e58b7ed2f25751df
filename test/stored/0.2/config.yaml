name: agent-1
swarm-key: swarm.key
operators: [ed25519:9Z2OY-mZSf64liVaKoBMOzFfSmsrcd9J77ybb8tstSc]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
