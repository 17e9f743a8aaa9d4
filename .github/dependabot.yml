# Weekly pull requests for new versions. workflows/audit.yml reports known vulnerabilities.
version: 2

updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7 # a broken or malicious release is usually withdrawn by then
    commit-message:
      prefix: ci
    groups:
      actions:
        patterns: ["*"]

  # Dependabot does not read requirements.lock, so run `make lock` on these branches.
  - package-ecosystem: pip
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    commit-message:
      prefix: build
    # Only a release above a range changes it; the lower bounds are the oldest tested versions.
    versioning-strategy: increase-if-necessary

  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    commit-message:
      prefix: build
    # package.json has the oldest supported JupyterLab, and exact versions of bundled libraries.
    versioning-strategy: lockfile-only
    groups:
      npm:
        patterns: ["*"]

  # Users install Node-RED's runtime and js-libp2p from these lock files. Run `make lock` on these
  # branches, so that the benchmark's peer and the bundled libraries follow Node-RED.
  - package-ecosystem: npm
    directories:
      - /vgd_kernel/features/community/runtime
      - /vgd_kernel/features/libp2p/runtime
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    commit-message:
      prefix: build
    versioning-strategy: increase
    groups:
      runtimes:
        patterns: ["*"]
