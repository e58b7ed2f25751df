version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /docs/.vitepress]
    schedule: { interval: weekly }
    groups:
      # Mixed versions of these packages would be installed twice, or would not work together.
      libp2p:
        patterns: [libp2p, "@libp2p/*", "@multiformats/*"]
      development:
        dependency-type: development
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: monthly }
