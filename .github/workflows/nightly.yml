# Runs the tiers and the nightly groups of scripts/checks/table.mjs, in jobs that end within GitHub's limit of six hours.
name: Nightly

on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.plan.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: plan
        run: |
          jobs=$(node scripts/checks/main.mjs nightly --jobs 1 2 3 4 5 '*')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  checks:
    name: ${{ matrix.name }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.plan.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          # Some checks build earlier commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - name: Install micromamba
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/conda" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/conda/bin/micromamba" /usr/local/bin
      # Root may install the missing tools, and may create namespaces and containers.
      - name: Run the checks
        env:
          CHECKS: ${{ matrix.checks }}
        run: |
          read -ra checks <<<"$CHECKS"
          sudo chown -R root .
          sudo --preserve-env env "PATH=$PATH" "RUSTUP_HOME=$HOME/.rustup" HOME=/root .ci/run "${checks[@]}"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: logs-${{ strategy.job-index }}
          path: /tmp/zabra-*/*.log
          retention-days: 14
