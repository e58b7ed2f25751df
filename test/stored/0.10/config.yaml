name: agent-1
swarm-key: swarm.key
operators: [ed25519:O9ZUfSPMoZhwQMntcZq2MzMbpngaLLggtYB4mDenGmc]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
