version: 2

# Each update waits a week, so that a compromised release has time to be withdrawn.
updates:
  - package-ecosystem: npm
    # The template and the examples made from it are missing, because they depend on tarballs that Git does not have.
    directories: [/, /site, /scripts/tools/*, /examples/colyseus]
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      # These packages work only in matching versions.
      opentelemetry:
        patterns: ['@opentelemetry/*']
      minor:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ['*']
