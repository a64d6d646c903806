name: setup
description: Prepares a job that runs in the container of Rust on Debian 12
inputs:
  cache:
    description: The name under which jobs share their compiled dependencies and tools; empty for none
    default: ""
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        # The checkout belongs to the runner's user, and the container runs as root.
        git config --global --add safe.directory "$PWD"
        rustup component add clippy rustfmt
        apt-get update -qq
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - if: inputs.cache != ''
      uses: Swatinem/rust-cache@v2
      with:
        shared-key: ${{ inputs.cache }}
        cache-directories: |
          ~/.cache/go-build
          ~/go/pkg/mod
