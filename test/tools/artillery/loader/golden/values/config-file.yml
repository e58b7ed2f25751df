# A separate config file wins over the script's own config.
# args: --config data/config.yml --environment twice
config:
  variables: { tier: free, own: kept }
scenarios:
  - flow:
      - get: { url: "/{{ tier }}/{{ own }}" }
