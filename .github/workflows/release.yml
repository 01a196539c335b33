# Builds every artifact from a version tag, and attaches them to a draft release.
# compat/deployments/platforms/releaseWorkflow.ts runs these steps on one Linux machine.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions: {}

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  build:
    name: Build for ${{ matrix.platform }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - platform: linux-x64
            runner: ubuntu-24.04
            parts: package file deb image chart platform-packages portable-packages
          - platform: linux-arm64
            runner: ubuntu-24.04-arm
            parts: file deb image platform-packages
          - platform: darwin-arm64
            runner: macos-15
            parts: file platform-packages
          - platform: win32-x64
            runner: windows-2025
            parts: file platform-packages
            suffix: .exe
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    permissions:
      contents: read
    env:
      PLATFORM: ${{ matrix.platform }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          # A release must not depend on a cache that another workflow has written.
          package-manager-cache: false
      - name: Verify the tag
        run: node scripts/release/verify.mjs
      - run: npm ci
      - name: Build the artifacts
        env:
          PARTS: ${{ matrix.parts }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
        run: |
          read -ra parts <<<"$PARTS"
          npm run release -- --platform "$PLATFORM" "${parts[@]}"
      - name: Smoke-test the executable
        env:
          SUFFIX: ${{ matrix.suffix }}
        run: node --import tsx compat/deployments/platforms/scenario.ts --executable dist/release/zabra-*-"$PLATFORM$SUFFIX"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.platform }}
          path: dist/release
          if-no-files-found: error
          retention-days: 7

  # This job can write to the repository, so it installs no dependencies.
  attach:
    name: Attach the artifacts to a draft release
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - uses: actions/download-artifact@v8
        with:
          path: dist/platforms
      - name: Combine the checksums and SBOMs
        run: node scripts/release/collect.mjs
      - name: Upload
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: node scripts/release/upload.mjs
